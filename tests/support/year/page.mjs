// @ts-nocheck
// Simulates a page that shows a conversation list and the views that its user has opened. It uses only the public API,
// and records the data that `talk_checkers.mjs` reads. A view stays subscribed and is never reloaded, so a missed
// update remains detectable.

import * as app from "../../../web-client/ts/app.ts";
import { FIRST_POST_MS } from "./engine.mjs";
import { MINUTE } from "./scheduler.mjs";

/**
 * How long a user keeps a view open while it is waiting. A view that is waiting for a device polls the Registry at
 * least once an hour, so closing it keeps the simulation fast.
 */
const PATIENCE_MS = 3 * MINUTE;

/** A large content part. A few posts that contain it exhaust a quota. */
const PADDING = { type: "text", text: "spam ".repeat(1_500) };

/** A data part attached to some posts, which their rows must display alongside the text. */
const DATA = { type: "data", value: { order: 7 } };

/** Returns the unique text that every simulated post starts with: a series name followed by an increasing number. */
export const postName = ({ content }) => content[0].text;

export const isMarkedReplaced = ({ marks }) => marks.some(({ kind }) => kind === "other-posts");

/**
 * Returns the uncertified rows of `before` that are missing from the new snapshot, even though it covers their
 * position.
 */
function findVanishedRows(before, { rows, hasNewer }) {
  const startOf = ([first]) => first?.entry?.position ?? 0;
  if (hasNewer || startOf(rows) > startOf(before.rows)) return [];
  return before.rows.filter(({ key, status }) => status !== "certified" && !rows.some((row) => row.key === key));
}

export class Page {
  /**
   * The open views, keyed by address. Each entry has the `view`, this member's `side` of the conversation, and the time
   * of last use, `usedAt`. A view that keeps waiting is closed after `PATIENCE_MS`.
   */
  visits = new Map();
  /** The live conversation list and the time when it was opened (`since`), or `undefined` until the user opens it. */
  list;
  #world;
  #endpoint;

  /** `label` identifies this page as the author in the text of its posts. */
  constructor(world, process, engine, label) {
    Object.assign(this, { process, engine, label });
    this.#world = world;
    this.#endpoint = process.endpoint;
    world.pages.add(this);
  }

  /** Opens the conversation list if necessary, and returns its conversation summaries. */
  async showList() {
    if (this.list === undefined) {
      this.list = { live: app.conversations(this.#endpoint), since: this.#world.time.now };
      const shown = Promise.withResolvers();
      this.list.live.subscribe(({ isLoading }) => isLoading || shown.resolve());
      await shown.promise;
    }
    return this.list.live.get().conversations;
  }

  /** Returns the address of a conversation with the given users and agents, or `undefined` if the lookup fails. */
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
    if (visit.side.phase !== "forgotten" && !snapshot.isHidden)
      for (const row of findVanishedRows(visit.shown, snapshot))
        world.vanishedRows.push({ page: this, side: visit.side, row });
    visit.shown = snapshot;
    // Remember the first hash seen for each uncertified row, to detect a later replacement.
    for (const { key, hash, entry, outbox } of snapshot.rows)
      if (entry === undefined && !outbox && !visit.announced.has(key)) visit.announced.set(key, hash);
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
    // When a row is replaced, only the user's next post must carry a mark about the change, so reset the recorded
    // hashes.
    announced.clear();
    const facts = { side, isFirst: side.phase !== "stored" };
    const { value } = await this.#call(name, facts, () => view.send(content), facts.isFirst ? FIRST_POST_MS : 0);
    if (value !== undefined) world.posts.push({ name, side, postId: value.postId, at: world.time.now });
  }

  /** Marks the rows that the view currently shows as read. */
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

  /** Accepts or blocks the conversation. `choice` is `accept` or `block`. */
  async choose(address, choice) {
    const { view, side } = this.open(address);
    await this.#call(`${choice} ${this.#world.labelOf(side.address)}`, { side }, view[choice]);
  }

  /** Moves the view to the page of rows around the row with the given key. */
  async jump(address, key) {
    const { view, side } = this.open(address);
    await this.#call("jumping", { side }, () => view.openAt(key));
  }

  /** Scrolls the view to both ends of the conversation, and records the rows for the checkers. */
  async scroll(address) {
    const { view, side } = this.open(address);
    const { certified } = side;
    let snapshot = view.get();
    // Each step loads at least one post. Allow a few extra steps, because a jump can undo some.
    for (let steps = 0; (snapshot.hasOlder || snapshot.hasNewer) && steps < side.certified + 5; steps++) {
      const { error } = await this.#call("scrolling", { side }, snapshot.hasOlder ? view.loadOlder : view.loadNewer);
      if (error !== undefined) return;
      snapshot = view.get();
      if (snapshot.isHidden) return;
      if (!snapshot.hasOlder && !snapshot.hasNewer) this.#noteReading(side, certified, snapshot.rows);
    }
    if (snapshot.hasOlder || snapshot.hasNewer) this.#noteReading(side, certified, snapshot.rows);
  }

  /** Reads all rows with `view.scan()`, records them for the checkers, and returns them oldest first. */
  async scan(address) {
    const { view, side } = this.open(address);
    const { certified } = side;
    const { value: rows } = await this.#call("scanning", { side }, () => Array.fromAsync(view.scan()));
    if (rows !== undefined) this.#noteReading(side, certified, rows.reverse());
    return rows ?? [];
  }

  /** Retires this device. Resolves with whether that succeeded. */
  async retireSelf() {
    const { time, registry, retirements } = this.#world;
    const calledAt = time.now;
    // A device that someone else has already retired cannot send its remaining posts.
    const canSend = !registry.isRetired(this.engine.address);
    const { error } = await this.#call("retiring", {}, () => app.retireDevice(this.#endpoint));
    if (error === undefined && canSend) retirements.push({ engine: this.engine, calledAt, at: time.now });
    if (error?.code === "delivery-pending" && !error.retryable) this.engine.warnedAt = time.now;
    return error === undefined;
  }

  /** Records rows for the checkers, which expect them to include at least the first `certified` posts. */
  #noteReading(side, certified, rows) {
    this.#world.readings.push({ page: this, side, certified, rows });
    this.#world.glimpses.push({ page: this, side, rows });
  }

  /**
   * Records suspicious rows that may be gone by the time the checkers run. Checking every snapshot would dominate the
   * simulation's run time.
   */
  #noteTransientRows(side, rows) {
    if (side.topic.hasLiar || rows.some(isMarkedReplaced)) this.#world.glimpses.push({ page: this, side, rows });
  }

  /**
   * Makes a tracked API call. If it is rejected, records the rejection together with `facts`. The call is allowed
   * `extraMs` more than the usual deadline.
   */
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
