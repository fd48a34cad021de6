// @ts-nocheck
// Simulates one of a user's browsers. While the browser is open, its page shows the conversations that the user is
// viewing.

import { Engine } from "./engine.mjs";
import { createIdentity } from "./identity.mjs";
import { Page } from "./page.mjs";
import { Process } from "./process.mjs";

/** The one user whose devices leave a conversation from a stranger pending until it is explicitly accepted. */
const CAUTIOUS_USER = "user:ben";

export class Device {
  /**
   * Whether the browser's storage has been cleared. A cleared device never reopens, and the Registry is not notified.
   */
  isCleared = false;
  acceptedAt = 0;
  /** The `Page` of the device's open tab, or of its most recent tab if the device is closed. */
  page;
  #world;
  #process;

  constructor(world, user, label) {
    [this.#world, this.user, this.label] = [world, user, label];
    this.registeredAt = world.time.now;
    this.engine = new Engine(world, createIdentity(label, user), { admitsAll: user !== CAUTIOUS_USER });
    this.address = this.engine.address;
    /** Whether the device has ever been retired or suspended. */
    this.wasBarred = world.registry.isBarred(this.address);
  }

  get isOpen() {
    return this.#process?.isRunning === true;
  }

  get isRetired() {
    return this.#world.registry.isRetired(this.address);
  }

  open() {
    if (this.isOpen || this.isCleared) return;
    this.#world.trace?.(`${this.label} opens as ${this.address}`);
    this.#process = new Process(this.engine);
    const before = this.page;
    this.page = new Page(this.#world, this.#process, this.engine, this.label);
    // Restore the conversation list and the last opened conversation, as a browser restores a tab.
    if (before?.list) void this.page.showList();
    for (const last of [...(before?.visits.keys() ?? [])].slice(-1)) this.page.open(last);
  }

  /** Closes the tab by crashing its process, because a closing tab gets no time to finish its work. */
  close() {
    if (!this.isOpen) return;
    this.#world.trace?.(`${this.label} closes`);
    this.#process.crash();
  }

  clear() {
    this.close();
    this.isCleared = true;
  }

  noteBarred() {
    this.#world.trace?.(`${this.label} is retired or suspended`);
    this.wasBarred = true;
    this.engine.reconnect();
  }

  async retireSelf() {
    if (await this.page.retireSelf()) this.clear();
  }
}
