/**
 * The input of a push update: the topics that should have a subscription, and what the store records about them.
 *
 * An agent in a Durable Object has only some of its conversations loaded, so a listing can be partial.
 */

/** The round (a generation counter) in which each topic was last subscribed to. */
export type TopicGenerations = ReadonlyMap<string, number>;

/**
 * A topic with its new round (the generation in which it is subscribed to), or with `undefined` if the topic loses its
 * subscription.
 */
export type GenerationChange = readonly [topic: string, round: number | undefined];

/** A topic and its HMAC key, in base64url. */
export type TopicWithKey = readonly [topic: string, key: string | undefined];

/** The topics that one push update considers. */
export interface TopicListing {
  /** The topics that should have a subscription, most important first. */
  readonly listed: readonly TopicWithKey[];
  /**
   * Returns whether `topic` is within this update's scope. A topic that is in scope but not in `listed` is
   * unsubscribed.
   */
  covers(topic: string): boolean;
  /** The stored subscriptions of the topics within this update's scope (see `covers`). */
  readonly stored: TopicGenerations;
}
