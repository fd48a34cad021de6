// @ts-nocheck
// One browser of a user. While it is open, its page shows the shop's requests, and the conversations that she looks at.

import { approvals } from "../../../apps/approvals/src/index.ts";
import { Engine } from "./engine.mjs";
import { identityOf } from "./identity.mjs";
import { Page } from "./page.mjs";
import { Process } from "./process.mjs";

/** On her devices, a stranger's conversation waits until she accepts it. */
const CAUTIOUS = "user:ben";

export class Device {
  /** A browser whose storage is cleared never returns, and the Registry does not learn of that. */
  isCleared = false;
  /** The `tick` of each time that it was retired or suspended. */
  barredTicks = [];
  acceptedAt = 0;
  /** The keys of the requests that were posted to it. */
  askedKeys = new Set();
  /** When this page got its history, and the `keys` of the receipts that its user had then. */
  history;
  /** The conversations of its open or its last tab. */
  page;
  #world;
  #process;
  #list;

  constructor(world, user, label) {
    [this.#world, this.user, this.label] = [world, user, label];
    this.registeredAt = world.time.now;
    this.engine = new Engine(world, identityOf(label, user), { admitsAll: user !== CAUTIOUS });
    this.address = this.engine.address;
  }

  get isOpen() {
    return this.#process?.isRunning === true;
  }

  get isRetired() {
    return this.#world.registry.isRetired(this.address);
  }

  /** What the page shows. */
  get state() {
    return this.isOpen ? this.#list.get() : { requests: [] };
  }

  /** What it shows of the shop's present agent. */
  get shown() {
    return { requests: this.state.requests.filter(({ asker }) => asker === this.#world.shop.address) };
  }

  open() {
    if (this.isOpen || this.isCleared) return;
    this.#world.trace?.(`${this.label} opens as ${this.address}`);
    this.#process = new Process(this.engine);
    const { endpoint } = this.#process;
    const { address, formerly, history } = this.#world.shop;
    this.history = undefined;
    this.#list = approvals(endpoint, { from: [address], formerly, history });
    this.#list.subscribe(() => {});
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
    this.barredTicks.push(this.#world.time.tick());
    this.engine.reconnect();
  }

  /** `verdict` is `approve` or `reject`. */
  decide(request, verdict) {
    return this.#world.follow(this.#process, `${this.label}: ${verdict} ${request.key}`, request[verdict]());
  }

  async signOut() {
    if (await this.page.signOut()) this.clear();
  }
}
