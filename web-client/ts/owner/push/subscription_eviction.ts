/**
 * Evicts push subscriptions to free up slots for active conversations. A deployment limits the number of subscriptions
 * per agent, and an agent in a Durable Object can have more conversations than that. Start reading at `evictForTopics`.
 *
 * Like Redis, it approximates LRU by sampling a few subscriptions and evicting the least recently used of them. The
 * conversation summaries already contain the times of last use, so no index is needed and the cost does not grow with
 * the number of conversations.
 */
import type { EndpointHandle } from "../../conclave_web_client.js";
import { type ConclaveError, hasCode } from "../../rules/errors.js";
import {
  isRecentlyUsed,
  isReportDue,
  newestFirst,
  subscriptionShortageError,
} from "../../rules/object/push_subscription_priority.js";
import { deserializeError } from "../../wasm/core_errors.js";
import type { TopicGenerations } from "./rules/topic_listing.js";
import type { PushRowStore } from "./push_row_store.js";

/**
 * The number of subscriptions sampled for each one to be evicted. If half of all topics are inactive, only one sample
 * in 4 billion contains no inactive topic.
 */
const SAMPLES_EACH = 32;

export class SubscriptionEviction {
  readonly #handle: Pick<EndpointHandle, "list_topic_read_states">;
  readonly #rows: PushRowStore;
  readonly #onError: (error: ConclaveError) => void;

  constructor(
    handle: Pick<EndpointHandle, "list_topic_read_states">,
    rows: PushRowStore,
    onError: (error: ConclaveError) => void,
  ) {
    this.#handle = handle;
    this.#rows = rows;
    this.#onError = onError;
  }

  /**
   * Evicts subscriptions so that the topics in `loaded` can have one. Call it after an update has hit the deployment's
   * subscription limit. Also reports the limit to the app if a report is due.
   *
   * @param loaded The topics that must have a subscription.
   * @param replace Retries the update with the evicted subscriptions removed. Resolves with whether every topic in
   *   `loaded` then has a subscription.
   */
  async evictForTopics(
    loaded: readonly string[],
    replace: (evicted: TopicGenerations) => Promise<boolean>,
  ): Promise<void> {
    const subscribed = await this.#rows.rounds(loaded);
    const unsubscribed = loaded.filter((topic) => !subscribed.has(topic));
    const evicted = await this.#chooseEvictions(unsubscribed, subscribed);
    const rounds = new Map(evicted.map(({ topic, round }) => [topic, round]));
    const hasRoom = unsubscribed.length === 0 || (evicted.length > 0 && (await replace(rounds)));
    const at = Date.now();
    const shortage = { at, isLive: !hasRoom || evicted.some((one) => isRecentlyUsed(one, at)) };
    if (!isReportDue(shortage, await this.#rows.reportedShortage())) return;
    this.#onError(subscriptionShortageError(shortage));
    await this.#rows.storeReportedShortage(shortage);
  }

  async #chooseEvictions(unsubscribed: readonly string[], kept: TopicGenerations) {
    const [first] = unsubscribed;
    if (first === undefined) return [];
    // Topics are hashes, so the ones that follow any given topic form a random sample.
    const sample = [...(await this.#rows.subscriptionsAfter(first, kept.size + SAMPLES_EACH * unsubscribed.length))];
    const candidates = sample
      .filter(([topic]) => !kept.has(topic))
      .map(async ([topic, round]) => ({ ...(await this.#readTopicUsage(topic)), topic, round }));
    return newestFirst(await Promise.all(candidates)).slice(-unsubscribed.length);
  }

  async #readTopicUsage(topic: string) {
    // `list_topic_read_states` starts after the given key, so drop the last character: a topic sorts immediately after
    // its own prefix.
    const page = await this.#handle.list_topic_read_states(topic.slice(0, -1), 1).catch((thrown: unknown) => {
      // A damaged conversation must not block the others. The sweep (the periodic check of all topics in
      // `../missed_message_sweep.ts`) reports the damage.
      if (!hasCode(deserializeError(thrown), "corrupt")) throw thrown;
    });
    return page?.topics.find((found) => found.topic === topic) ?? { readMs: 0, isRead: false };
  }
}
