/**
 * `SubscribedTopics` tracks a subscription's topics and its position in each, so that every topic can resume where it
 * left off after a lost connection. It also tracks which topics have been registered on the open stream. It does no
 * I/O.
 */
import type { Topic } from "./types.js";

/** The state of one topic in a subscription. */
export interface TopicRegistration {
  readonly topic: Topic;
  /** The last sequence id received. */
  position: bigint;
  /** The last sequence id that the reader consumed. */
  consumed: bigint;
  /**
   * The catch-up target: the topic's newest sequence id when a stream registered it, or `undefined` before then. The
   * reader has caught up once it reaches this id.
   */
  target: bigint | undefined;
  /**
   * The topic's newest sequence id when the current stream registered it. Unlike `target`, it is reset after each lost
   * connection.
   */
  head: bigint | undefined;
  /**
   * The topic's state on the open stream: `wanted` if it has not been sent yet, the id of the update that adds it while
   * that update is unacknowledged, or `live` once it is registered.
   */
  state: "wanted" | "live" | bigint;
}

/** A batch of topics to add to and remove from the open stream. */
export interface TopicUpdate {
  readonly id: bigint;
  readonly adds: readonly { topic: Topic; after: bigint }[];
  readonly removes: readonly Topic[];
}

/** The set of topics that a subscription follows, with the read position in each. */
export class SubscribedTopics {
  readonly #topics = new Map<Topic, TopicRegistration>();
  /** Removed topics that the open stream has not been notified of yet. */
  readonly #removed = new Set<Topic>();
  /** Topics that the reader has not yet consumed up to their target. */
  readonly #behind = new Set<TopicRegistration>();
  /** The id of the last update that was sent on the open stream. */
  #lastSentId = 0n;
  /** The id of the last update that the server has acknowledged. */
  #lastAppliedId = 0n;

  get size(): number {
    return this.#topics.size;
  }

  has(topic: Topic): boolean {
    return this.#topics.has(topic);
  }

  /** Returns whether `topic` is registered on the open stream, so that its envelopes are accepted. */
  isLive(topic: Topic): boolean {
    return this.#topics.get(topic)?.state === "live";
  }

  /** Adds a topic. A topic that is already present keeps its position. */
  add(topic: Topic, after: bigint): void {
    if (this.#topics.has(topic)) return;
    const registration: TopicRegistration = {
      topic,
      position: after,
      consumed: after,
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

  /** Returns whether `registration` is still current, that is, its topic has not been removed since it was created. */
  isCurrent(registration: TopicRegistration): boolean {
    return this.#topics.get(registration.topic) === registration;
  }

  /** Returns the last consumed sequence id of each topic. */
  cursors(): Map<Topic, bigint> {
    return new Map(Array.from(this.#topics.values(), ({ topic, consumed }) => [topic, consumed]));
  }

  /** Whether the reader has consumed every topic up to its catch-up target. */
  get isCaughtUp(): boolean {
    return this.#behind.size === 0;
  }

  /** Returns whether the open stream has delivered every envelope that `topic` contained when it was registered. */
  isAtHead(topic: Topic): boolean {
    const registration = this.#topics.get(topic);
    return registration?.head !== undefined && registration.position >= registration.head;
  }

  /** Clears each topic's known head. Call it when no stream is open, because the topics may then grow unnoticed. */
  clearHeads(): void {
    for (const registration of this.#topics.values()) registration.head = undefined;
  }

  /** Records that the reader has consumed an envelope. */
  markConsumed(registration: TopicRegistration, sequenceId: bigint): void {
    registration.consumed = sequenceId;
    this.#checkCaughtUp(registration);
  }

  /**
   * Resets the state for a new stream whose request lists all topics up front, and returns those topics with their
   * positions.
   */
  registerAll(): { topic: Topic; after: bigint }[] {
    this.#reset("live");
    return this.receivedPositions();
  }

  /** Returns the last sequence id received on each topic. */
  receivedPositions(): { topic: Topic; after: bigint }[] {
    return Array.from(this.#topics.values(), ({ topic, position }) => ({ topic, after: position }));
  }

  /** Resets the state for a new stream that starts with no topics and receives them through updates. */
  resetForNewStream(): void {
    this.#reset("wanted");
  }

  /** Whether any topic has yet to be registered on the open stream. */
  get hasUnregistered(): boolean {
    return Array.from(this.#topics.values()).some(({ state }) => state === "wanted");
  }

  /**
   * Builds the next update for the open stream, within the given limits. Returns `undefined` if nothing has changed, or
   * while the previous update is unacknowledged, so that changes are batched.
   */
  nextUpdate(addsMax: number, removesMax: number): TopicUpdate | undefined {
    if (this.#lastAppliedId < this.#lastSentId) return undefined;
    const id = this.#lastSentId + 1n;
    const removes = [...this.#removed].slice(0, removesMax);
    const adds: TopicRegistration[] = [];
    for (const registration of this.#topics.values()) {
      if (adds.length === addsMax) break;
      // A re-added topic must wait until its removal has been sent, because a topic may appear only once in an update.
      if (registration.state === "wanted" && !this.#removed.has(registration.topic)) adds.push(registration);
    }
    if (adds.length + removes.length === 0) return undefined;
    for (const topic of removes) this.#removed.delete(topic);
    for (const registration of adds) registration.state = id;
    this.#lastSentId = id;
    return { id, adds: adds.map(({ topic, position }) => ({ topic, after: position })), removes };
  }

  /**
   * Records that the server has acknowledged update `id`, which makes the topics that it added live. Envelopes that
   * arrived before the acknowledgment belong to earlier registrations.
   */
  onUpdateApplied(id: bigint, targets: readonly { topic: Topic; through: bigint }[]): void {
    this.#lastAppliedId = id;
    for (const registration of this.#topics.values()) {
      if (registration.state === id) registration.state = "live";
    }
    this.setCatchUpTargets(targets);
  }

  /**
   * Sets the catch-up targets of live topics. An existing target can decrease, because envelopes expire, but never
   * increases.
   */
  setCatchUpTargets(targets: readonly { topic: Topic; through: bigint }[]): void {
    for (const { topic, through } of targets) {
      const registration = this.#topics.get(topic);
      if (registration === undefined || registration.state !== "live") continue;
      registration.head = through;
      if (registration.target === undefined || through < registration.target) registration.target = through;
      this.#checkCaughtUp(registration);
    }
  }

  /**
   * Advances a topic's position to a received envelope and returns the topic's registration. Returns `undefined` if the
   * envelope is not new or its topic is not live.
   */
  advance(topic: Topic, sequenceId: bigint): TopicRegistration | undefined {
    const registration = this.#topics.get(topic);
    if (registration?.state !== "live" || sequenceId <= registration.position) return undefined;
    registration.position = sequenceId;
    return registration;
  }

  #checkCaughtUp(registration: TopicRegistration): void {
    const { target, consumed } = registration;
    if (target !== undefined && consumed >= target) this.#behind.delete(registration);
  }

  #reset(state: "wanted" | "live"): void {
    this.#lastSentId = 0n;
    this.#lastAppliedId = 0n;
    this.#removed.clear();
    this.clearHeads();
    for (const registration of this.#topics.values()) registration.state = state;
  }
}
