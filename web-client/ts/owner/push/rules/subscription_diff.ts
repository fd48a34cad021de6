/**
 * Compares the topics that should have a push subscription with those that do, and splits the difference into
 * `UpdateSubscriptions` calls. Start at `nextBatch`.
 */
import type { RecipientState } from "./recipient_state.js";
import { subscriptionBudget } from "./subscription_budget.js";
import type { GenerationChange, TopicListing, TopicWithKey } from "./topic_listing.js";

/** The maximum number of additions and removals in one call (PUSH-264). */
const CHANGES_MAX = 1_000;

/** One `UpdateSubscriptions` call, and what to record when its response arrives. */
export interface SubscriptionBatch {
  readonly adds: readonly TopicWithKey[];
  readonly removes: readonly string[];
  /** Each affected topic's new round (subscription generation), to be stored if the call succeeds. */
  readonly changes: readonly GenerationChange[];
  /** The net change in the number of subscriptions if the call succeeds. */
  readonly growth: number;
  /** The number of wanted topics that do not fit within the estimated subscription limit. */
  readonly overCapacity: number;
  /** The lower estimate of the subscription limit to try next if the deployment rejects this batch as too large. */
  readonly smallerCapacity: number;
}

/**
 * The difference between the wanted push subscriptions and the stored ones, which shrinks as successful calls are
 * recorded.
 */
export class SubscriptionDiff {
  readonly #listing: TopicListing;
  readonly #listed: ReadonlySet<string>;
  readonly #rounds: Map<string, number>;

  constructor(listing: TopicListing) {
    this.#listing = listing;
    this.#listed = new Set(listing.listed.map(([topic]) => topic));
    this.#rounds = new Map(listing.stored);
  }

  /**
   * Returns the topics whose stored round (the generation in which they were subscribed to) is not known yet. Read
   * those rounds from the store and pass them to {@link recordGenerations} before calling {@link nextBatch}.
   */
  topicsWithUnknownGeneration(state: RecipientState): string[] {
    return [...this.#listed, ...this.#unconfirmedTopics(state)].filter((topic) => !this.#rounds.has(topic));
  }

  /**
   * Records the topics' rounds (the generations in which they were subscribed to), as read from the store or written to
   * it.
   */
  recordGenerations(changes: Iterable<GenerationChange>): void {
    for (const [topic, round] of changes) {
      if (round === undefined) this.#rounds.delete(topic);
      else this.#rounds.set(topic, round);
    }
  }

  /**
   * Returns the next call to make, which is empty if the subscriptions are up to date. `capacity` is the estimated
   * limit on the recipient's subscriptions.
   */
  nextBatch(state: RecipientState, capacity: number): SubscriptionBatch {
    const { round, firstRound, count } = state.row;
    const { listed } = this.#listing;
    const isSubscribed = (topic: string) => (this.#rounds.get(topic) ?? -1) >= firstRound;

    const covered = [...this.#rounds.keys()].filter(isSubscribed).length;
    const { admitted, smallerCapacity } = subscriptionBudget({
      capacity,
      listed: listed.length,
      covered,
      total: count,
    });
    const { adds, removes } = this.#compare(new Map(listed.slice(0, admitted)), state);

    const changes = [
      ...adds.map(([topic]): GenerationChange => [topic, round]),
      ...removes.map((topic): GenerationChange => [topic, undefined]),
    ];
    const replacedOrRemoved = changes.filter(([topic]) => isSubscribed(topic)).length;
    const growth = adds.length - replacedOrRemoved;
    return { adds, removes, changes, growth, overCapacity: listed.length - admitted, smallerCapacity };
  }

  /**
   * Returns one call's worth of the changes that lead to `wanted`. Removals come first, because they free up capacity.
   */
  #compare(
    wanted: ReadonlyMap<string, string | undefined>,
    state: RecipientState,
  ): Pick<SubscriptionBatch, "adds" | "removes"> {
    const unconfirmed = new Set(this.#unconfirmedTopics(state));
    const possiblySubscribed = new Set([...unconfirmed, ...this.#rounds.keys()]);
    const isUpToDate = (topic: string) => !unconfirmed.has(topic) && this.#rounds.get(topic) === state.row.round;

    const removes = [...possiblySubscribed].filter((topic) => !wanted.has(topic)).slice(0, CHANGES_MAX);
    const adds = [...wanted].filter(([topic]) => !isUpToDate(topic)).slice(0, CHANGES_MAX - removes.length);
    return { adds, removes };
  }

  /**
   * Returns the topics in this update's scope that were part of a call with no response, so the backend may or may not
   * have subscriptions for them.
   */
  #unconfirmedTopics(state: RecipientState): string[] {
    return state.row.unsure.filter((topic) => this.#listed.has(topic) || this.#listing.covers(topic));
  }
}
