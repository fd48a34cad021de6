/**
 * Protects a Durable Object from a poison message: one whose handler exceeds a limit of memory or CPU, and so resets the object.
 * That message would be the first after every restart, and no other would ever be handled.
 *
 * A stored counter is incremented before the handler runs, and deleted when it returns or throws. So it counts only crashes and
 * hangs. After a few, the message is retried with exponential backoff.
 *
 * A crash counts against every message that was being handled. The caller therefore retries the interrupted ones one at
 * a time, so that only the poison message keeps collecting crashes.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { backoffMs, DAY_MS } from "../rules/util/time.js";

/** One row for each message whose latest call has not ended. */
const PREFIX = "conclave.attempts.";

/** A deploy resets the object too, so this many crashes cause no wait. */
const CRASHES_TOLERATED = 2;
const WAIT_MS = { first: 600_000, longest: DAY_MS };

interface Crashes {
  readonly count: number;
  /** When the latest attempt began, in milliseconds since the epoch. */
  readonly at: number;
}

export class CrashLoopGuard {
  readonly #kv: ObjectStorage["kv"];

  constructor({ kv }: ObjectStorage) {
    this.#kv = kv;
  }

  /** Whether the latest call for the message `id` has started and not ended. */
  wasInterrupted(id: string): boolean {
    return this.#kv.get(PREFIX + id) !== undefined;
  }

  /** Calls `handle` for the message `id`. Throws instead while that message must wait. */
  async run<T>(id: string, handle: () => T | Promise<T>): Promise<T> {
    const { count, at } = this.#kv.get<Crashes>(PREFIX + id) ?? { count: 0, at: 0 };
    if (count > CRASHES_TOLERATED && Date.now() < at + backoffMs(WAIT_MS, count - CRASHES_TOLERATED))
      throw new Error(`the message ${id} waits, because \`onMessage\` has hung or was reset in it ${count} times`);
    this.#kv.put(PREFIX + id, { count: count + 1, at: Date.now() });
    try {
      return await handle();
    } finally {
      this.#kv.delete(PREFIX + id);
    }
  }
}
