// @ts-nocheck
// The conversations on one page: a list, and the views that its user has opened. It uses only the public API, and
// records what `talk_checkers.mjs` reads. A view stays subscribed and is never loaded again, so an update that it
// misses stays missing.

import * as app from "../../../web-client/ts/app.ts";
import { FIRST_POST_MS } from "./engine.mjs";
import { MINUTE } from "./scheduler.mjs";

/**
 * A view that waits for a device asks the Registry at least every hour. Its user leaves after this time, to keep a year
 * short.
 */
const PATIENCE_MS = 3 * MINUTE;

/** A few such posts use up a quota. */
const PADDING = { type: "text", text: "spam ".repeat(1_500) };

/** Some posts have this part, which a row must show beside the text. */
const DATA = { type: "data", value: { order: 7 } };

/** Every post of the year begins with a text that no other has: the name of a series, and a growing number. */
export const postName = ({ content }) => content[0].text;

export const isMarkedReplaced = ({ marks }) => marks.some(({ kind }) => kind === "other-posts");

/** The uncertified rows that a snapshot has lost, although it shows their place. */
function findVanishedRows(before, { rows, hasNewer }) {
  const startOf = ([first]) => first?.entry?.position ?? 0;
  if (hasNewer || startOf(rows) > startOf(before.rows)) return [];
  return before.rows.filter(({ key, status }) => status !== "certified" && !rows.some((row) => row.key === key));
}

export class Page {
  /**
   * By address: each open `view` with its `side` of the conversation, and when it was last `usedAt`. The user leaves
   * one that waits.
   */
  visits = new Map();
  /** The list, once the user has looked at it, and `since` when. */
  list;
  #world;
  #endpoint;

  /** `label` names the author of its posts. */
  constructor(world, process, engine, label) {
    Object.assign(this, { process, engine, label });
    this.#world = world;
    this.#endpoint = process.endpoint;
    world.pages.add(this);
  }

  /** Returns the lines. */
  async showList() {
    if (this.list === undefined) {
      this.list = { live: app.conversations(this.#endpoint), since: this.#world.time.now };
      const shown = Promise.withResolvers();
      this.list.live.subscribe(({ isLoading }) => isLoading || shown.resolve());
      await shown.promise;
    }
    return this.list.live.get().conversations;
  }

  /** Returns the address of a conversation with these users and agents, or `undefined`. */
  async addressWith(parties) {
    const call = () => app.addressWith(this.#endpoint, parties);
    return (await this.#call(`finding ${parties}`, { parties }, call)).value;
  }

  open(address) {
    const view = app.conversation(this.#endpoint, address);
    const { time } = this.#world;
    if (!this.visits.has(view.address)) {
      this.#world.trace?.(`${this.label} opens the conversation with ${this.#world.labelOf(view.address)}`);
      const visit = { view, side: this.engine.sideAt(address), shown: view.get(), announced: new Map() };
      this.visits.set(view.address, visit);
      visit.leave = view.subscribe((snapshot) => this.#show(visit, snapshot));
    }
    const visit = this.visits.get(view.address);
    visit.usedAt = time.now;
    this.#leaveLater(visit);
    return visit;
  }

  #show(visit, snapshot) {
    const world = this.#world;
    if (visit.side.phase !== "forgotten")
      for (const row of findVanishedRows(visit.shown, snapshot))
        world.vanishedRows.push({ page: this, side: visit.side, row });
    visit.shown = snapshot;
    // The first hash that each uncertified row has had.
    for (const { key, hash, entry } of snapshot.rows)
      if (entry === undefined && !visit.announced.has(key)) visit.announced.set(key, hash);
    this.#noteTransientRows(visit.side, snapshot.rows);
    const isWaiting = snapshot.members.some(({ isAwaited }) => isAwaited);
    visit.waitingSince = isWaiting ? (visit.waitingSince ?? world.time.now) : undefined;
    if (snapshot.hasOlder) world.noteLimit("rowsPerPage");
    if (visit.cancelLeaving === undefined) this.#leaveLater(visit);
  }

  #leaveLater(visit) {
    visit.cancelLeaving?.();
    visit.cancelLeaving = this.#world.time.after(PATIENCE_MS, () => {
      visit.cancelLeaving = undefined;
      if (visit.side.open.size > 0 && this.visits.delete(visit.side.address)) visit.leave();
    });
  }

  async write(address, { isLong = false } = {}) {
    const world = this.#world;
    const { view, side, announced } = this.open(address);
    const name = `${this.label} to ${world.labelOf(side.address)} ${world.time.tick()}`;
    const content = [
      { type: "text", text: name },
      ...(isLong ? [PADDING] : []),
      ...(world.time.draw(4) === 0 ? [DATA] : []),
    ];
    const { rows } = view.get();
    const isReplaced = ({ key, hash }) => (announced.get(key) ?? hash) !== hash;
    world.shownRows.set(name, { rows, hasSeenChange: rows.some(isReplaced) });
    // Only her first post after a change must be marked.
    announced.clear();
    const facts = { side, isFirst: side.phase !== "stored" };
    const { value } = await this.#call(name, facts, () => view.send(content), facts.isFirst ? FIRST_POST_MS : 0);
    if (value !== undefined) world.posts.push({ name, side, hash: value.hash, at: world.time.now });
  }

  /** Marks the rows as read that the view shows now. */
  async markRead(address) {
    const { view, side } = this.open(address);
    const { rows } = view.get();
    const marks = this.#world.readMarksOf(side);
    const mark = (state) => {
      for (const { hash } of rows) if (marks.get(hash) !== "read") marks.set(hash, state);
    };
    mark("reading");
    const { error } = await this.#call("marking as read", { side }, () => view.markRead(rows));
    if (error === undefined) mark("read");
  }

  /** `choice` is `accept` or `block`. */
  async choose(address, choice) {
    const { view, side } = this.open(address);
    await this.#call(`${choice} ${this.#world.labelOf(side.address)}`, { side }, view[choice]);
  }

  /** Shows the page around the row with this key. */
  async jump(address, key) {
    const { view, side } = this.open(address);
    await this.#call("jumping", { side }, () => view.openAt(key));
  }

  /** Scrolls to both ends, and records the rows. */
  async scroll(address) {
    const { view, side } = this.open(address);
    const { certified } = side;
    let snapshot = view.get();
    // Each step brings at least one post, and a few may be undone by a jump.
    for (let steps = 0; (snapshot.hasOlder || snapshot.hasNewer) && steps < side.certified + 5; steps++) {
      const { error } = await this.#call("scrolling", { side }, snapshot.hasOlder ? view.loadOlder : view.loadNewer);
      if (error !== undefined) return;
      snapshot = view.get();
      if (!snapshot.hasOlder && !snapshot.hasNewer) this.#noteReading(side, certified, snapshot.rows);
    }
    if (snapshot.hasOlder || snapshot.hasNewer) this.#noteReading(side, certified, snapshot.rows);
  }

  /** Records the rows of `scan`, and returns them from the top. */
  async scan(address) {
    const { view, side } = this.open(address);
    const { certified } = side;
    const { value: rows } = await this.#call("scanning", { side }, () => Array.fromAsync(view.scan()));
    if (rows !== undefined) this.#noteReading(side, certified, rows.reverse());
    return rows ?? [];
  }

  /** Resolves with whether the device is retired. */
  async signOut() {
    const { time, registry, signOuts } = this.#world;
    const calledAt = time.now;
    // No post can leave a device that somebody else has retired.
    const canSend = !registry.isRetired(this.engine.address);
    const { error } = await this.#call("signing out", {}, () => app.retireDevice(this.#endpoint));
    if (error === undefined && canSend) signOuts.push({ engine: this.engine, calledAt, at: time.now });
    if (error?.code === "delivery-pending" && !error.retryable) this.engine.warnedAt = time.now;
    return error === undefined;
  }

  /** The rows must have at least the `certified` posts. */
  #noteReading(side, certified, rows) {
    this.#world.readings.push({ page: this, side, certified, rows });
    this.#world.glimpses.push({ page: this, side, rows });
  }

  /** Records rows that may be gone when the checkers look. Checking every snapshot would take most of a year's time. */
  #noteTransientRows(side, rows) {
    if (side.topic.hasLiar || rows.some(isMarkedReplaced)) this.#world.glimpses.push({ page: this, side, rows });
  }

  /** `facts` go into the record of a refusal. The call may take `extraMs` longer than others. */
  async #call(name, facts, call, extraMs = 0) {
    const world = this.#world;
    const calledAt = world.time.now;
    const result = await world.follow(this.process, `${this.label}: ${name}`, call(), extraMs);
    if (result.error) world.noteRejection({ ...facts, name, engine: this.engine, error: result.error, calledAt });
    const visit = this.visits.get(facts.side?.address);
    if (visit !== undefined) visit.usedAt = world.time.now;
    return result;
  }
}
