/**
 * A deployment limits an agent's push subscriptions, and an agent in a Durable Object can have more conversations than that. This
 * evicts subscriptions to make room for the conversations that are in use. Start at `makeRoom`.
 *
 * It approximates LRU by sampling, as Redis does: of a few subscriptions, the least recently used ones go. The conversations'
 * summaries already have the times, so this needs no index, and its cost does not grow with the agent.
 */
import type { Handle } from "../../conclave_web_client.js";
import { type ConclaveError, hasCode } from "../../rules/errors.js";
import { isLive, isReportDue, newestFirst, shortageError } from "../../rules/object/subscriptions.js";
import { fromCore } from "../../wasm/core_errors.js";
import type { Rounds } from "./rules/topic_listing.js";
import type { PushRows } from "./rows.js";

/** The sample's size for each subscription that must go. If half of all topics are dead, one in 4 billion samples has no dead one. */
const SAMPLES_EACH = 32;

export class SubscriptionEviction {
  readonly #handle: Pick<Handle, "sweep_page">;
  readonly #rows: PushRows;
  readonly #onError: (error: ConclaveError) => void;

  constructor(handle: Pick<Handle, "sweep_page">, rows: PushRows, onError: (error: ConclaveError) => void) {
    this.#handle = handle;
    this.#rows = rows;
    this.#onError = onError;
  }

  /**
   * Call it after an update has found no room for some topics. It reports the limit, if that is due.
   *
   * @param loaded The topics that must have a subscription.
   * @param replace Repeats the update without these subscriptions. Resolves with whether every loaded topic has one then.
   */
  async makeRoom(loaded: readonly string[], replace: (evicted: Rounds) => Promise<boolean>): Promise<void> {
    const subscribed = await this.#rows.rounds(loaded);
    const unsubscribed = loaded.filter((topic) => !subscribed.has(topic));
    const evicted = await this.#choose(unsubscribed, subscribed);
    const rounds = new Map(evicted.map(({ topic, round }) => [topic, round]));
    const hasRoom = unsubscribed.length === 0 || (evicted.length > 0 && (await replace(rounds)));
    const at = Date.now();
    const shortage = { at, isLive: !hasRoom || evicted.some((one) => isLive(one, at)) };
    if (!isReportDue(shortage, await this.#rows.reportedShortage())) return;
    this.#onError(shortageError(shortage));
    await this.#rows.storeReportedShortage(shortage);
  }

  async #choose(unsubscribed: readonly string[], kept: Rounds) {
    const [first] = unsubscribed;
    if (first === undefined) return [];
    // A topic is a hash, so those that follow one are a random sample.
    const sample = [...(await this.#rows.following(first, kept.size + SAMPLES_EACH * unsubscribed.length))];
    const candidates = sample
      .filter(([topic]) => !kept.has(topic))
      .map(async ([topic, round]) => ({ ...(await this.#useOf(topic)), topic, round }));
    return newestFirst(await Promise.all(candidates)).slice(-unsubscribed.length);
  }

  async #useOf(topic: string) {
    // A topic sorts right after its own prefix.
    const page = await this.#handle.sweep_page(topic.slice(0, -1), 1).catch((thrown: unknown) => {
      // A damaged conversation must not hold up the others. The periodic check of all topics, `../sweep.ts`, reports it.
      if (!hasCode(fromCore(thrown), "corrupt")) throw thrown;
    });
    return page?.topics.find((found) => found.topic === topic) ?? { readMs: 0, isRead: false };
  }
}
