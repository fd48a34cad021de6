// @ts-nocheck
// The app under test in the simulated year: a shop agent that writes to users and replies to their messages, in one or
// two processes. It uses only the public API.

import * as app from "../../../web-client/ts/app.ts";
import { Engine } from "./engine.mjs";
import { createIdentity } from "./identity.mjs";
import { postName, Page } from "./page.mjs";
import { Process } from "./process.mjs";

export class Shop {
  /** The messages that the handler has received, in order. A message can appear again after a crash or a failure. */
  handled = [];
  /** The users whose messages make the handler throw. */
  failsFor = new Set();
  /** The shop's processes. The first one runs `serve`. */
  processes = [];
  /** How long a stopped process stays down before it restarts. */
  downMs = 0;
  #world;
  #changedAt = 0;

  constructor(world, options) {
    [this.#world, this.options] = [world, options];
    this.startAgent("shop");
  }

  /** Registers a new agent for the shop, with an empty store. */
  startAgent(name) {
    this.engine = new Engine(this.#world, createIdentity(name));
    this.address = this.engine.address;
  }

  /** The start of the current period in which the shop has been online and no process has started or stopped. */
  get steadySince() {
    return this.processes[0].isRunning ? Math.max(this.engine.onlineSince, this.#changedAt) : Infinity;
  }

  get running() {
    return this.processes.filter(({ isRunning }) => isRunning);
  }

  /**
   * Returns whether the shop accepts a device's posts. With `newDevices: "ask"`, it accepts the devices found by the
   * user's first lookup and those that were explicitly accepted later.
   */
  accepts({ user, address }) {
    const list = this.engine.database.peek(`users/list/${user.slice("user:".length)}`);
    const standing = list?.devices.find(({ agent }) => agent === address)?.standing;
    return !this.options.asksAboutNewDevices || !list?.hasBegun || (standing ?? "new") !== "new";
  }

  start(slot) {
    const { time } = this.#world;
    const process = new Process(this.engine, this.options);
    [this.processes[slot], this.#changedAt] = [process, time.now];
    process.onStop = () => {
      this.#world.trace?.(`the shop's process ${slot} has ${process.phase}`);
      this.#changedAt = time.now;
      time.after(this.downMs, () => this.processes[slot] === process && this.start(slot));
    };
    if (slot === 0) this.runApp(process);
  }

  runApp({ endpoint }) {
    app.serve(endpoint, (message) => this.answer(message)).catch((error) => this.#world.fail(error));
  }

  answer(message) {
    const world = this.#world;
    const name = postName(message);
    const device = world.deviceAt(message.author);
    const couldLookUpSince = world.recoveredAt(["outage", "registry"]);
    this.handled.push({ name, device, at: world.time.now, isAccepted: this.accepts(device), couldLookUpSince });
    if (this.failsFor.has(device.user)) throw new Error("the app's database is away");
    return `re ${name}`;
  }

  /**
   * Sends `count` posts to a user or a device. Then loads the shop's conversation list once, because doing so writes
   * data about its users to the `values` store.
   */
  async write(process, to, count) {
    // Give each process its own label, because posts from different processes have no defined order.
    process.page ??= new Page(this.#world, process, this.engine, `shop ${this.processes.indexOf(process)}`);
    const address = await process.page.addressWith([to]);
    if (address === undefined) return;
    await Promise.all(Array.from({ length: count }, () => process.page.write(address)));
    await this.#trackCall(process, "the shop's list", app.conversations(process.endpoint).load());
  }

  async accept(process, device) {
    device.acceptedAt = this.#world.time.now;
    await this.#trackCall(process, `accepting ${device.label}`, app.acceptDevice(process.endpoint, device.address));
  }

  /** Fills the `values` store to its quota with the app's own data, and deletes that data after `ms`. */
  async fill(process, ms) {
    let size = 100_000;
    this.#world.time.after(ms, () => {
      size = 0;
      void this.engine.deleteValues("shop/");
    });
    while (size >= 1) {
      const key = `shop/${this.#world.time.tick()}`;
      await process.endpoint.values.put(key, "x".repeat(size)).catch(() => (size = Math.floor(size / 10)));
    }
  }

  async #trackCall(process, name, promise) {
    const { engine } = this;
    const calledAt = this.#world.time.now;
    const { error } = await this.#world.follow(process, name, promise);
    if (error) this.#world.noteRejection({ name, engine, error, calledAt });
  }
}
