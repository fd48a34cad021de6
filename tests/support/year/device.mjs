// @ts-nocheck
// One browser of a user. While it is open, its page shows the conversations that she looks at.

import { Engine } from "./engine.mjs";
import { createIdentity } from "./identity.mjs";
import { Page } from "./page.mjs";
import { Process } from "./process.mjs";

/** On her devices, a stranger's conversation waits until she accepts it. */
const CAUTIOUS_USER = "user:ben";

export class Device {
  /** A browser whose storage is cleared never returns, and the Registry does not learn of that. */
  isCleared = false;
  acceptedAt = 0;
  /** The conversations of its open or its last tab. */
  page;
  #world;
  #process;

  constructor(world, user, label) {
    [this.#world, this.user, this.label] = [world, user, label];
    this.registeredAt = world.time.now;
    this.engine = new Engine(world, createIdentity(label, user), { admitsAll: user !== CAUTIOUS_USER });
    this.address = this.engine.address;
    /** Whether it has ever been retired or suspended. */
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
    // The browser restores what she has looked at last.
    if (before?.list) void this.page.showList();
    for (const last of [...(before?.visits.keys() ?? [])].slice(-1)) this.page.open(last);
  }

  /** A tab gets no time to finish its work. */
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

  async signOut() {
    if (await this.page.signOut()) this.clear();
  }
}
