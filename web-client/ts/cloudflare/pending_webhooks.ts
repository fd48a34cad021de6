/**
 * A webhook must be answered at once, and opening the endpoint takes long. So the object stores each webhook, which says that a topic has
 * a new envelope, in this durable buffer. When the endpoint is open, `flush` tells the conversation cache which topics to read.
 */
import type { ConversationCache } from "../endpoint/conversation_cache.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { hasCode } from "../rules/errors.js";
import type { Pushed } from "./webhook.js";

/** One row for each topic, with its highest sequence id. "news" is the stored name of the pending webhooks. */
const PREFIX = "conclave.news.";

/** How many rows `flush` handles at once. */
const AT_ONCE = 64;

export class PendingWebhooks {
  readonly #kv: ObjectStorage["kv"];

  constructor({ kv }: ObjectStorage) {
    this.#kv = kv;
  }

  add({ topic, sequenceId }: Pushed): void {
    if (BigInt(sequenceId) > BigInt(this.#kv.get<string>(PREFIX + topic) ?? -1))
      this.#kv.put(PREFIX + topic, sequenceId);
  }

  /** Marks each topic's conversation as due, and deletes its row unless a newer webhook has changed it. Resolves when no row is left. */
  async flush(cache: ConversationCache): Promise<void> {
    const forward = async ([key, sequenceId]: [string, string]): Promise<void> => {
      await cache.markDue(key.slice(PREFIX.length), sequenceId).catch((thrown: unknown) => {
        // A damaged conversation must not hold up the others. The periodic sweep (`maintenance.ts`) finds its unread envelopes again.
        if (!hasCode(thrown, "corrupt")) throw thrown;
      });
      if (this.#kv.get(key) === sequenceId) this.#kv.delete(key);
    };
    for (;;) {
      const rows = [...this.#kv.list<string>({ prefix: PREFIX, limit: AT_ONCE })];
      if (rows.length === 0) return;
      await Promise.all(rows.map(forward));
    }
  }
}
