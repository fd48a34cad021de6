/**
 * An agent can have more topics than one call takes, than the deployment allows, or than it has loaded. This compares the topics that one
 * update sees with their stored subscriptions, and cuts the difference into calls. Start at `next`.
 */
import type { RecipientState } from "./recipient_state.js";

/** The most adds and removes in one call (PUSH-264). */
const CHANGES_MAX = 1_000;

/** The round (a generation counter) in which each topic was last subscribed to. */
export type Rounds = ReadonlyMap<string, number>;

/** A topic and its HMAC key, in base64url. */
export type TopicWithKey = readonly [topic: string, key: string | undefined];

/** The topics that one update sees. */
export interface TopicListing {
  /** Those that should have a subscription, the most important first. */
  readonly listed: readonly TopicWithKey[];
  /** Whether a topic would be listed if it should have a subscription. Only such a topic loses one by not being listed. */
  covers(topic: string): boolean;
  /** The stored subscriptions that the listing covers. */
  readonly stored: Rounds;
}

/** The new round of a topic, or `undefined` if it loses its subscription. */
export type RoundChange = readonly [topic: string, round: number | undefined];

/** One call of `UpdateSubscriptions`, and what follows from its answer. */
export interface Batch {
  readonly adds: readonly TopicWithKey[];
  readonly removes: readonly string[];
  /** What to store if the call succeeds. */
  readonly changes: readonly RoundChange[];
  /** By how much the number of subscriptions changes then. */
  readonly growth: number;
  /** How many listed topics are beyond the capacity. */
  readonly lacking: number;
  /** The capacity to try next, if the deployment has no room for this batch. */
  readonly smallerCapacity: number;
}

export class SubscriptionDiff {
  readonly #listing: TopicListing;
  readonly #listed: ReadonlySet<string>;
  readonly #rounds: Map<string, number>;

  constructor(listing: TopicListing) {
    this.#listing = listing;
    this.#listed = new Set(listing.listed.map(([topic]) => topic));
    this.#rounds = new Map(listing.stored);
  }

  /** The topics whose rounds the listing did not bring. Read them from the store and {@link record} them, before {@link next}. */
  missingRounds(state: RecipientState): string[] {
    return [...this.#listed, ...this.#unsure(state)].filter((topic) => !this.#rounds.has(topic));
  }

  /** Takes rounds that were read from the store, or written to it. */
  record(changes: Iterable<RoundChange>): void {
    for (const [topic, round] of changes) {
      if (round === undefined) this.#rounds.delete(topic);
      else this.#rounds.set(topic, round);
    }
  }

  /** Returns the next call, which is empty if nothing differs. `capacity` is how many topics the deployment is believed to take. */
  next(state: RecipientState, capacity: number): Batch {
    const { round, firstRound, count } = state.row;
    const { listed } = this.#listing;
    const rounds = this.#rounds;
    const isSubscribed = (topic: string) => (rounds.get(topic) ?? -1) >= firstRound;
    const unsure = new Set(this.#unsure(state));
    const subscribed = [...rounds.keys()].filter(isSubscribed).length;
    const unseen = count - subscribed;
    const wanted = new Map(listed.slice(0, Math.max(capacity - unseen, 0)));
    const removes = [...new Set([...unsure, ...rounds.keys()])]
      .filter((topic) => !wanted.has(topic))
      .slice(0, CHANGES_MAX);
    const adds = [...wanted]
      .filter(([topic]) => unsure.has(topic) || rounds.get(topic) !== round)
      .slice(0, CHANGES_MAX - removes.length);
    const changes = [
      ...adds.map(([topic]): RoundChange => [topic, round]),
      ...removes.map((topic): RoundChange => [topic, undefined]),
    ];
    return {
      adds,
      removes,
      changes,
      growth: adds.length - changes.filter(([topic]) => isSubscribed(topic)).length,
      lacking: listed.length - wanted.size,
      // The deployment does not publish its limit, so bisect between what it has taken and what it refuses.
      smallerCapacity: unseen + Math.floor((wanted.size + (wanted.size > subscribed ? subscribed : 0)) / 2),
    };
  }

  /** The topics of unanswered calls that this update sees. */
  #unsure(state: RecipientState): string[] {
    return state.row.unsure.filter((topic) => this.#listed.has(topic) || this.#listing.covers(topic));
  }
}
