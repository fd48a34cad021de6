/**
 * Protects a Durable Object from a poison message: one whose handler exceeds a memory or CPU limit, and so resets the
 * object. That message would be retried first after every restart, and no other would ever be handled.
 *
 * A stored counter is incremented before the handler runs and deleted when it returns or throws, so it counts only
 * crashes and hangs. After a few of those, the message is retried with exponential backoff.
 *
 * A crash counts against every message that was being handled. One interruption is usually a deploy, so those messages
 * are retried concurrently. From the second, the caller retries them one at a time, so that only the poison message
 * keeps accumulating crashes.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { backoffMs, DAY_MS } from "../rules/util/time.js";

/** The key prefix of the crash counters. There is one for each message whose latest handler call has not finished. */
const PREFIX = "conclave.attempts.";

/** The number of crashes allowed before backoff starts, since a deploy also resets the object. */
const CRASHES_TOLERATED = 2;
/**
 * The number of crashes that makes a message a suspect. It must not exceed `CRASHES_TOLERATED`, or innocent messages
 * would be backed off together with the poison message.
 */
const CRASHES_UNTIL_SUSPECT = 2;
const WAIT_MS = { first: 600_000, longest: DAY_MS };

interface CrashCounter {
  readonly count: number;
  /** When the latest attempt started, in milliseconds since the epoch. */
  readonly at: number;
}

export class CrashLoopGuard {
  readonly #kv: ObjectStorage["kv"];

  constructor({ kv }: ObjectStorage) {
    this.#kv = kv;
  }

  /** Returns whether message `id` has been interrupted often enough that it may be a poison message. */
  isSuspect(id: string): boolean {
    return (this.#kv.get<CrashCounter>(PREFIX + id)?.count ?? 0) >= CRASHES_UNTIL_SUSPECT;
  }

  /** Calls `handle` for message `id`, or throws if that message is still in backoff after repeated crashes. */
  async run<T>(id: string, handle: () => T | Promise<T>): Promise<T> {
    const { count, at } = this.#kv.get<CrashCounter>(PREFIX + id) ?? { count: 0, at: 0 };
    if (count > CRASHES_TOLERATED && Date.now() < at + backoffMs(WAIT_MS, count - CRASHES_TOLERATED))
      throw new Error(
        `message ${id} is postponed because \`onMessage\` hung or was reset ${count} times while handling it`,
      );
    this.#kv.put(PREFIX + id, { count: count + 1, at: Date.now() });
    try {
      return await handle();
    } finally {
      this.#kv.delete(PREFIX + id);
    }
  }
}
