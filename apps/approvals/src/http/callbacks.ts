/**
 * A program that has asked over HTTP should not have to poll for days. So a webhook tells it that its approval has ended. This is the
 * durable retry queue for those webhooks. Start at `sendDue`.
 *
 * Delivery is at least once, with exponential backoff. The queue has its own table in the Durable Object's storage, so a failing
 * callback delays no result.
 */
import { describeError } from "@conclave/client";
import { backoffMs, Clock, DAY_MS, type ObjectStorage, withTimeout } from "@conclave/client/extension";
import { signedHeaders } from "./signed_headers.js";

/** Where an agent sends the callbacks of {@link routeApprovals}. */
export interface ApprovalCallback {
  /** Gets a POST with `{ key, state }`. Without an address, no callback is sent. */
  readonly url: string | URL | undefined;
  /** Signs it as in Standard Webhooks: `whsec_`, and then 24 to 64 random bytes in base64. */
  readonly secret: string | undefined;
}

export interface CallbackHandlers {
  approvalCallback(): ApprovalCallback | undefined;
  onError(error: unknown): void;
}

/** Set once the table exists. Most agents never need it. */
const HAS_TABLE_KEY = "conclave.callbacks";

/** `due_at` is null while the request is open. */
const SCHEMA = `
  CREATE TABLE conclave_callbacks (
    key TEXT PRIMARY KEY, id TEXT NOT NULL, body TEXT NOT NULL, due_at INTEGER, attempts INTEGER NOT NULL DEFAULT 0
  ) WITHOUT ROWID;
  CREATE INDEX conclave_callbacks_due ON conclave_callbacks (due_at) WHERE due_at IS NOT NULL`;

/** The runtime lets six requests wait for an answer at once, and the agent needs some of them. */
const AT_ONCE = 3;
const ANSWER_MS_MAX = 10_000;

/** With this backoff, all attempts take about a week. The first delay covers an attempt's timeout. */
const RETRY_MS = { first: ANSWER_MS_MAX, longest: DAY_MS };
const ATTEMPTS_MAX = 20;

interface Row {
  readonly key: string;
  readonly id: string;
  readonly body: string;
  readonly attempts: number;
}

export class Callbacks {
  readonly #storage: ObjectStorage;
  readonly #handlers: CallbackHandlers;
  readonly #sending = new Set<string>();

  constructor(storage: ObjectStorage, handlers: CallbackHandlers) {
    this.#storage = storage;
    this.#handlers = handlers;
  }

  /** When {@link Callbacks.sendDue} has work, in milliseconds since the epoch. */
  get dueAt(): number {
    const [first] = this.#query<{ at: number | null }>(
      "SELECT min(due_at) AS at FROM conclave_callbacks WHERE due_at IS NOT NULL",
    );
    return first?.at ?? Infinity;
  }

  /**
   * Stores the callback of a request, or replaces its `state`, the caller's own text. `id` is the request's hash. A key has a second
   * request only if the agent was replaced while the first was open. The new callback then replaces the old one.
   */
  expect(key: string, id: string, state: string): void {
    if (!this.#storage.kv.get(HAS_TABLE_KEY)) {
      this.#storage.sql.exec(SCHEMA);
      this.#storage.kv.put(HAS_TABLE_KEY, true);
    }
    this.#query("DELETE FROM conclave_callbacks WHERE key = ? AND id <> ?", key, id);
    this.#query(
      "INSERT INTO conclave_callbacks (key, id, body) VALUES (?, ?, ?) ON CONFLICT DO UPDATE SET body = excluded.body",
      key,
      id,
      JSON.stringify({ key, state }),
    );
  }

  /** Makes a request's callback due, if it has one. Safe to repeat. */
  ended(key: string): void {
    this.#query("UPDATE conclave_callbacks SET due_at = ? WHERE key = ? AND due_at IS NULL", Date.now(), key);
    this.sendDue();
  }

  /** Begins to send, and does not wait. An attempt is counted before it begins, so a reset in it leaves the next one due. */
  sendDue(): void {
    const now = Date.now();
    const due = "SELECT * FROM conclave_callbacks WHERE due_at <= ? ORDER BY due_at LIMIT ?";
    for (const row of this.#query<Row>(due, now, AT_ONCE)) {
      if (this.#sending.size === AT_ONCE || this.#sending.has(row.key)) continue;
      const dueAt = now + backoffMs(RETRY_MS, row.attempts + 1);
      this.#query("UPDATE conclave_callbacks SET due_at = ?, attempts = attempts + 1 WHERE key = ?", dueAt, row.key);
      this.#sending.add(row.key);
      this.#attempt(row).catch((error: unknown) => this.#handlers.onError(error));
    }
  }

  async #attempt(row: Row): Promise<void> {
    const problem = await this.#post(row).then(() => undefined, describeError);
    const isLast = row.attempts + 1 >= ATTEMPTS_MAX;
    this.#sending.delete(row.key);
    // The receiver may have asked again with this key.
    if (problem === undefined || isLast)
      this.#query("DELETE FROM conclave_callbacks WHERE key = ? AND id = ?", row.key, row.id);
    this.sendDue();
    if (problem !== undefined)
      throw new Error(`the callback for ${row.key} ${isLast ? "is given up" : "will be tried again"}: ${problem}`);
  }

  async #post({ id, body }: Row): Promise<void> {
    const { url, secret } = this.#handlers.approvalCallback() ?? {};
    if (!url) return;
    const headers = { "content-type": "application/json", ...(await signedHeaders(secret, id, body)) };
    const post = async (signal: AbortSignal): Promise<void> => {
      const response = await fetch(url, { method: "POST", headers, body, redirect: "manual", signal });
      await response.body?.cancel();
      if (!response.ok) throw new Error(`its receiver answered ${response.status}`);
    };
    await withTimeout(new Clock(), "its receiver", post, ANSWER_MS_MAX);
  }

  #query<T>(statement: string, ...values: unknown[]): T[] {
    const { kv, sql } = this.#storage;
    return kv.get(HAS_TABLE_KEY) ? (sql.exec(statement, ...values).toArray() as T[]) : [];
  }
}
