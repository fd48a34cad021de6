/**
 * After a lost connection, a subscription must continue each topic where it stopped. `Interest` is the set of subscribed topics, with the
 * position in each, and it knows which of them the open stream has been told about. It does no I/O.
 */
import type { Topic } from "./types.js";

/** One topic of a subscription. */
export interface Registration {
  readonly topic: Topic;
  /** The last sequence id received. */
  position: bigint;
  /** The last sequence id that the reader consumed. */
  taken: bigint;
  /** The topic's newest sequence id when a stream registered it; `undefined` before that. The reader has caught up when it gets there. */
  target: bigint | undefined;
  /** Like `target`, but for the current stream only: it is learned anew after each lost connection. */
  head: bigint | undefined;
  /** `wanted`: not sent to the open stream yet. A number: the id of the pending update. `live`: registered. */
  state: "wanted" | "live" | bigint;
}

/** An update for the open stream. */
export interface Update {
  readonly id: bigint;
  readonly adds: readonly { topic: Topic; after: bigint }[];
  readonly removes: readonly Topic[];
}

/** The topics of a subscription. */
export class Interest {
  readonly #topics = new Map<Topic, Registration>();
  /** Removed topics that the open stream has not been notified of yet. */
  readonly #removed = new Set<Topic>();
  /** Topics that the reader has not yet consumed up to their target. */
  readonly #behind = new Set<Registration>();
  /** The id of the last update that was sent on the open stream. */
  #asked = 0n;
  /** The id of the last update that the server has acknowledged. */
  #applied = 0n;

  get size(): number {
    return this.#topics.size;
  }

  has(topic: Topic): boolean {
    return this.#topics.has(topic);
  }

  /** Whether the open stream's envelopes of this topic are accepted. */
  isLive(topic: Topic): boolean {
    return this.#topics.get(topic)?.state === "live";
  }

  /** Adds a topic. A topic that is already present keeps its position. */
  add(topic: Topic, after: bigint): void {
    if (this.#topics.has(topic)) return;
    const registration: Registration = {
      topic,
      position: after,
      taken: after,
      target: undefined,
      head: undefined,
      state: "wanted",
    };
    this.#topics.set(topic, registration);
    this.#behind.add(registration);
  }

  remove(topic: Topic): void {
    const registration = this.#topics.get(topic);
    if (registration === undefined) return;
    this.#topics.delete(topic);
    this.#behind.delete(registration);
    if (registration.state !== "wanted") this.#removed.add(topic);
  }

  /** Whether `registration` is still its topic's current registration. */
  holds(registration: Registration): boolean {
    return this.#topics.get(registration.topic) === registration;
  }

  /** Returns the last consumed sequence id of each topic. */
  cursors(): Map<Topic, bigint> {
    return new Map(Array.from(this.#topics.values(), ({ topic, taken }) => [topic, taken]));
  }

  /** Whether the reader has consumed every topic up to its target. */
  get isCaughtUp(): boolean {
    return this.#behind.size === 0;
  }

  /** Whether the open stream has delivered all that a topic had when it was registered. */
  isAtHead(topic: Topic): boolean {
    const registration = this.#topics.get(topic);
    return registration?.head !== undefined && registration.position >= registration.head;
  }

  /** Records that no stream is open, so that the topics may have grown unseen. */
  forgetHeads(): void {
    for (const registration of this.#topics.values()) registration.head = undefined;
  }

  /** Records that the reader has consumed an envelope. */
  markTaken(registration: Registration, sequenceId: bigint): void {
    registration.taken = sequenceId;
    this.#checkCaughtUp(registration);
  }

  /** Starts a stream whose request lists all topics, and returns that list. */
  registerAll(): { topic: Topic; after: bigint }[] {
    this.#begin("live");
    return this.positions();
  }

  /** The last sequence id that has arrived on each topic. */
  positions(): { topic: Topic; after: bigint }[] {
    return Array.from(this.#topics.values(), ({ topic, position }) => ({ topic, after: position }));
  }

  /** Starts a stream that gets its topics through updates. */
  begin(): void {
    this.#begin("wanted");
  }

  /** Whether any topic has not been sent to the open stream. */
  get hasUnread(): boolean {
    return Array.from(this.#topics.values()).some(({ state }) => state === "wanted");
  }

  /**
   * Builds the next update for the open stream, within the given limits. Returns nothing while an update is
   * unacknowledged, so that changes are batched.
   */
  nextUpdate(addsMax: number, removesMax: number): Update | undefined {
    if (this.#applied < this.#asked) return undefined;
    const id = this.#asked + 1n;
    const removes = [...this.#removed].slice(0, removesMax);
    const adds: Registration[] = [];
    for (const registration of this.#topics.values()) {
      if (adds.length === addsMax) break;
      // A re-added topic must be removed first, because an update may name a topic only once.
      if (registration.state === "wanted" && !this.#removed.has(registration.topic)) adds.push(registration);
    }
    if (adds.length + removes.length === 0) return undefined;
    for (const topic of removes) this.#removed.delete(topic);
    for (const registration of adds) registration.state = id;
    this.#asked = id;
    return { id, adds: adds.map(({ topic, position }) => ({ topic, after: position })), removes };
  }

  /** Records the acknowledgment of an update. Envelopes that came before it belong to earlier registrations. */
  applied(id: bigint, targets: readonly { topic: Topic; through: bigint }[]): void {
    this.#applied = id;
    for (const registration of this.#topics.values()) {
      if (registration.state === id) registration.state = "live";
    }
    this.setTargets(targets);
  }

  /** Sets the catch-up targets. An existing target can drop, because envelopes expire, but never rises. */
  setTargets(targets: readonly { topic: Topic; through: bigint }[]): void {
    for (const { topic, through } of targets) {
      const registration = this.#topics.get(topic);
      if (registration === undefined || registration.state !== "live") continue;
      registration.head = through;
      if (registration.target === undefined || through < registration.target) registration.target = through;
      this.#checkCaughtUp(registration);
    }
  }

  /** Advances a topic's position and returns its registration. Returns `undefined` for an old or unwanted envelope. */
  take(topic: Topic, sequenceId: bigint): Registration | undefined {
    const registration = this.#topics.get(topic);
    if (registration?.state !== "live" || sequenceId <= registration.position) return undefined;
    registration.position = sequenceId;
    return registration;
  }

  #checkCaughtUp(registration: Registration): void {
    const { target, taken } = registration;
    if (target !== undefined && taken >= target) this.#behind.delete(registration);
  }

  #begin(state: "wanted" | "live"): void {
    this.#asked = 0n;
    this.#applied = 0n;
    this.#removed.clear();
    this.forgetHeads();
    for (const registration of this.#topics.values()) registration.state = state;
  }
}
