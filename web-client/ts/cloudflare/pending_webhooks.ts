/**
 * A durable buffer for webhooks, each of which reports a new envelope on a topic. A webhook needs an immediate response
 * but opening the endpoint is slow, so the object stores the webhook first. Once the endpoint is open, `flush` tells
 * the conversation cache which topics to read.
 */
import type { ConversationCache } from "../endpoint/conversation_cache.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { hasCode } from "../rules/errors.js";
import type { WebhookPayload } from "./webhook.js";

/**
 * The key prefix of the pending webhooks, which are persisted under the name "news". Each topic has one row, holding
 * its highest reported sequence id.
 */
const PREFIX = "conclave.news.";

/** The number of rows that `flush` processes per batch. */
const BATCH_SIZE = 64;

export class PendingWebhooks {
  readonly #kv: ObjectStorage["kv"];

  constructor({ kv }: ObjectStorage) {
    this.#kv = kv;
  }

  add({ topic, sequenceId }: WebhookPayload): void {
    if (BigInt(sequenceId) > BigInt(this.#kv.get<string>(PREFIX + topic) ?? -1))
      this.#kv.put(PREFIX + topic, sequenceId);
  }

  /**
   * Marks each pending topic's conversation as due for reading, and deletes its row unless a newer webhook has updated
   * it. Resolves when no rows are left.
   */
  async flush(cache: ConversationCache): Promise<void> {
    const forward = async ([key, sequenceId]: [string, string]): Promise<void> => {
      await cache.scheduleLoad(key.slice(PREFIX.length), sequenceId).catch((thrown: unknown) => {
        // A corrupt conversation must not block the others. The periodic sweep (`maintenance.ts`) will rediscover its
        // unread envelopes.
        if (!hasCode(thrown, "corrupt")) throw thrown;
      });
      if (this.#kv.get(key) === sequenceId) this.#kv.delete(key);
    };
    for (;;) {
      const rows = [...this.#kv.list<string>({ prefix: PREFIX, limit: BATCH_SIZE })];
      if (rows.length === 0) return;
      await Promise.all(rows.map(forward));
    }
  }
}
