// @ts-nocheck
// One browser of a user. While it is open, its page shows the shop's requests.

import * as app from "../../../target/client-package/dist/app.js";
import { Engine } from "./engine.mjs";
import { identityOf } from "./identity.mjs";
import { Process } from "./process.mjs";

export class Device {
  /** A browser whose storage is cleared never returns, and the Registry does not learn of that. */
  isCleared = false;
  /** The texts of the messages that the shop has posted to it. */
  texts = [];
  /** The texts in its thread with the shop, from the top, when its user last looked. */
  shownTexts = [];
  /** Its own messages that `thread.send` has taken. */
  messages = [];
  /** The `tick` of each time that it was retired or suspended. */
  barredTicks = [];
  acceptedAt = 0;
  /** When this page got its history, and the `keys` of the receipts that its user had then. */
  history;
  #world;
  #process;
  #list;
  #messageCount = 0;

  constructor(world, user, label) {
    [this.#world, this.user, this.label] = [world, user, label];
    this.registeredAt = world.time.now;
    this.engine = new Engine(world, identityOf(label, user));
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

  async readThread() {
    const { rows } = await app.thread(this.#process.endpoint, this.#world.shop.address).load();
    this.shownTexts = rows.flatMap(({ kind, isApproval, text }) => (kind === "post" && !isApproval ? text : []));
  }

  open() {
    if (this.isOpen || this.isCleared) return;
    this.#world.trace?.(`${this.label} opens as ${this.address}`);
    this.#process = new Process(this.engine);
    const { endpoint } = this.#process;
    const { address, formerly, history } = this.#world.shop;
    this.history = undefined;
    this.#list = app.approvals(endpoint, { from: [address], formerly, history });
    this.#list.subscribe(() => {});
    if (this.#messageCount > 0) app.threads(endpoint);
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
    return this.#follow(`${verdict} ${request.key}`, request[verdict]());
  }

  /** With `isPlain`, it sends a post that is no signed message. `serve` replies to that without the outbox. */
  async write({ isPlain = false } = {}) {
    const [{ endpoint }, { address }] = [this.#process, this.#world.shop];
    const text = `${this.label} ${(this.#messageCount += 1)}`;
    const sending = isPlain
      ? endpoint.send(address, text, { until: "stored" })
      : app.thread(endpoint, address).send(text);
    const { error } = await this.#follow(text, sending);
    if (error === undefined) this.messages.push({ text, at: this.#world.time.now });
  }

  async signOut() {
    const { error } = await this.#follow("sign out", app.retireDevice(this.#process.endpoint));
    if (error === undefined) this.clear();
  }

  #follow(name, promise) {
    return this.#world.follow(this.#process, `${this.label}: ${name}`, promise);
  }
}
