// @ts-nocheck
// One browser of an honest member. It uses only the public API, and records what its user was shown.

import * as app from "../../../../target/client-package/dist/app.js";
import { Engine } from "../engine.mjs";
import { identityOf } from "../identity.mjs";
import { Process } from "../process.mjs";

export class MemberDevice {
  /** A browser whose storage is cleared never returns, and the Registry does not learn of that. */
  isCleared = false;
  /** Since when the Registry has listed it as active, as far as the checkers have seen. */
  activeSince = Infinity;
  /** By subject: the texts of the rows when its user last looked, from the top. */
  shown = new Map();
  #world;
  #tabs = [];
  #hasNetwork = true;
  #messageCount = 0;

  constructor(world, user, label) {
    [this.#world, this.user, this.label] = [world, user, label];
    this.registeredAt = world.time.now;
    this.oldTexts = world.oldTextsFor(user);
    this.engine = new Engine(world, identityOf(label, user));
    this.address = this.engine.address;
  }

  get tabs() {
    return this.#tabs.filter(({ isRunning }) => isRunning);
  }

  get isRetired() {
    return this.#world.registry.isRetired(this.address);
  }

  open() {
    if (this.tabs.length === 0) this.addTab();
  }

  /** The newest tab is the one in use. With `watches`, it subscribes to that thread. The others only load one, which is much faster. */
  addTab(watches) {
    if (this.isCleared) return;
    this.#world.trace?.(`${this.label} opens a tab as ${this.address}`);
    const tab = new Process(this.engine, { sharesHistoryWithMembers: this.#world.consent === "members" });
    tab.onStop = () => this.#world.trace?.(`a tab of ${this.label} ends`);
    this.#tabs = [...this.tabs, tab];
    app.threads(tab.endpoint);
    if (watches) this.#thread(tab, watches).subscribe(() => {});
  }

  /** A tab gets no time to finish its work. */
  close() {
    for (const tab of this.tabs) tab.crash();
  }

  clear() {
    this.close();
    this.isCleared = true;
  }

  setNetwork(hasNetwork) {
    this.engine.setNetwork((this.#hasNetwork = hasNetwork));
  }

  returnForGood() {
    this.setNetwork(true);
    this.open();
  }

  noteBarred() {
    this.#world.trace?.(`${this.label} is retired`);
    this.engine.reconnect();
  }

  /** Resolves with the thread's state. Like every call here, it never settles if the tab crashes. */
  async read(subject, tab = this.tabs.at(-1)) {
    const state = await this.#call(tab, "load", () => this.#thread(tab, subject).load());
    if (state.error) this.#world.fail(state.error);
    this.shown.set(subject, textsIn(state));
    this.#world.trace?.(`${this.label} shows ${textsIn(state).join(", ")}`);
    return state;
  }

  /** Reads, and treats the requests for the history as the world's `consent` says. */
  async look(subject) {
    const [world, tab] = [this.#world, this.tabs.at(-1)];
    const state = await this.read(subject, tab);
    const { shareHistory, declineHistory } = this.#thread(tab, subject);
    for (const { device, progress } of state.historyRequests) {
      // Nobody shares with a device of the liar.
      if (progress !== undefined || !["share", "decline"].includes(world.consent) || !world.deviceAt(device)) continue;
      const consent = { device: this, for: world.deviceAt(device), subject, texts: textsIn(state) };
      if (world.consent === "share") world.consents.push(consent);
      const answer = world.consent === "share" ? shareHistory : declineHistory;
      // The request may have gone since it was shown, and a tab that was never online does not know its `since`.
      if (
        await this.#call(
          tab,
          `${world.consent} ${device}`,
          () => answer(device).then(() => true),
          "not-found",
          "network-unavailable",
        )
      )
        consent.storedAt = world.time.now;
    }
  }

  /** Reads, and sends a message after `delayMs`. What has arrived in that time is not shown. */
  async write(subject, { delayMs = 0, isReply = false } = {}) {
    const [world, tab] = [this.#world, this.tabs.at(-1)];
    const state = await this.read(subject, tab);
    if (delayMs > 0) await new Promise((resolve) => world.time.after(delayMs, resolve));
    if (!tab.isRunning) return;
    const text = `${this.label} ${(this.#messageCount += 1)}`;
    const own = [...world.messages.values()].filter((one) => one.device === this && one.subject === subject);
    const had = new Set([...textsIn(state), ...own.flatMap(({ text, storedAt }) => (storedAt ? text : []))]);
    const message = { text, subject, device: this, had, calledAt: world.time.now, wasOffline: !this.#hasNetwork };
    world.messages.set(text, Object.assign(message, { activeSince: this.activeSince }));
    const options = {
      ...(delayMs > 0 && { shown: state.rows }),
      ...(isReply && { replyTo: state.rows.findLast(({ kind }) => kind === "post") }),
    };
    const send = () =>
      this.#thread(tab, subject)
        .send(text, options)
        .then(() => true);
    if (await this.#call(tab, `sending ${text}`, send, "device-retired")) message.storedAt = world.time.now;
  }

  async export(subject) {
    const [world, tab] = [this.#world, this.tabs.at(-1)];
    const isThere = (user) => world.devicesOf(user).some(({ engine }) => engine.isOnline);
    const wereAllOnline = this.engine.isOnline && world.people.every(isThere);
    const hasNewDevices = world.usable.some(({ activeSince }) => activeSince > world.beganAt);
    const blob = await this.#call(tab, "export", () => this.#thread(tab, subject).export(), "not-found");
    if (blob) world.unreadExports.push({ blob, wereAllOnline, hasNewDevices });
  }

  #thread({ endpoint }, subject) {
    return app.thread(endpoint, { with: this.#world.members, subject });
  }

  /** Resolves with `undefined` after an `expected` error. Any other ends the life. */
  async #call(tab, name, call, ...expected) {
    if (!tab?.isRunning) return new Promise(() => {});
    const { value, error } = await this.#world.follow(tab, `${this.label}: ${name}`, call());
    if (error && !expected.includes(error.code)) this.#world.fail(error);
    return value;
  }
}

const textsIn = ({ rows }) => rows.flatMap(({ kind, text }) => (kind === "post" ? text : []));
