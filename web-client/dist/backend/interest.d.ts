/** Tracks a subscription's topics and the position in each. Does no I/O. */
import type { Topic } from "./types.js";
/** One topic of a subscription. */
export interface Registration {
  readonly topic: Topic;
  /** The last sequence id received. */
  position: bigint;
  /** The last sequence id that the reader consumed. */
  taken: bigint;
  /** The topic's head when the stream registered it; `undefined` before that. */
  target: bigint | undefined;
  /** Like `target`, but for the current stream only: it is learned anew after each lost connection. */
  head: bigint | undefined;
  /** `wanted`: not sent to the open stream yet. A number: the id of the pending update. `live`: registered. */
  state: "wanted" | "live" | bigint;
}
/** An update for the open stream. */
export interface Update {
  readonly id: bigint;
  readonly adds: readonly {
    topic: Topic;
    after: bigint;
  }[];
  readonly removes: readonly Topic[];
}
/** The topics of a subscription. */
export declare class Interest {
  #private;
  get size(): number;
  has(topic: Topic): boolean;
  /** Whether the open stream's envelopes of this topic are accepted. */
  isLive(topic: Topic): boolean;
  /** Adds a topic. A topic that is already present keeps its position. */
  add(topic: Topic, after: bigint): void;
  remove(topic: Topic): void;
  /** Whether `registration` is still its topic's current registration. */
  holds(registration: Registration): boolean;
  /** Returns the last consumed sequence id of each topic. */
  cursors(): Map<Topic, bigint>;
  /** Whether the reader has consumed every topic up to its target. */
  get isCaughtUp(): boolean;
  /** Whether the open stream has delivered all that a topic had when it was registered. */
  isAtHead(topic: Topic): boolean;
  /** Records that no stream is open, so that the topics may have grown unseen. */
  forgetHeads(): void;
  /** Records that the reader has consumed an envelope. */
  markTaken(registration: Registration, sequenceId: bigint): void;
  /** Starts a stream whose request lists all topics, and returns that list. */
  registerAll(): {
    topic: Topic;
    after: bigint;
  }[];
  /** The last sequence id that has arrived on each topic. */
  positions(): {
    topic: Topic;
    after: bigint;
  }[];
  /** Starts a stream that gets its topics through updates. */
  begin(): void;
  /** Whether any topic has not been sent to the open stream. */
  get hasUnread(): boolean;
  /**
   * Builds the next update for the open stream, within the given limits. Returns nothing while an update is
   * unacknowledged, so that changes are batched.
   */
  nextUpdate(addsMax: number, removesMax: number): Update | undefined;
  /** Records the acknowledgment of an update. Envelopes that came before it belong to earlier registrations. */
  applied(
    id: bigint,
    targets: readonly {
      topic: Topic;
      through: bigint;
    }[],
  ): void;
  /** Sets the catch-up targets. An existing target can drop, because envelopes expire, but never rises. */
  setTargets(
    targets: readonly {
      topic: Topic;
      through: bigint;
    }[],
  ): void;
  /** Advances a topic's position and returns its registration. Returns `undefined` for an old or unwanted envelope. */
  take(topic: Topic, sequenceId: bigint): Registration | undefined;
}
