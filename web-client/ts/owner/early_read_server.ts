/**
 * Serves the few reads that a page needs to show its conversations while the store is still being verified (decision
 * 0085). Verifying a long history takes seconds, and the engine only starts afterwards.
 */
import type { EarlyReadHandle } from "../conclave_web_client.js";
import type { Address, OpeningProgress } from "../rules/types.js";
import type { Database } from "../hosts/host.js";
import { sleep } from "../time/timer.js";
import { nextTask } from "../time/yield.js";
import { readArrivalTimes } from "./post_arrival_times.js";
import { ValueRowStore } from "./key_value_row_store.js";

/**
 * How long store verification yields to early reads: until the page has made no read for `quiet` ms, but no later than
 * `longest` ms after the store was reported readable.
 */
const YIELD_MS = { quiet: 30, longest: 1_000 };

/** The operations that return the same results before the engine has started, so that any caller may use them. */
export const EARLY_OPERATIONS: readonly string[] = ["arrivals", "listValues", "readValue"];

/**
 * A call to one of the `OPERATIONS` that can be served while the store is still being verified. An early `history`
 * result omits re-anchors.
 */
export type EarlyReadCall =
  | readonly ["history", [address: string, queryJson: string]]
  | readonly ["arrivals", [address: string, hashes: string[]]]
  | readonly ["readValue", [key: string]]
  | readonly ["listValues", [prefix: string, after: string | null]];

/** A notification that the store can already be read, although its verification has not finished. */
export interface EarlyReadAccess {
  readonly phase: "readable";
  /** The agent's name. */
  readonly name: string;
  /** The conversations that can be read, each with its number of posts. */
  readonly posts: readonly (readonly [Address, number])[];
  /** Runs an early read. Resolves with `undefined` if only the engine can serve the call. Never rejects. */
  readonly read: (call: EarlyReadCall) => Promise<unknown>;
}

/** Tells a tab that the store owner already serves views, and under which name the agent is registered. */
export type StoreReadable = Pick<EarlyReadAccess, "phase" | "name">;

/**
 * A callback that receives progress while an endpoint opens. It receives a `Readable` only if the `readsEarly` setting
 * is enabled.
 */
export type OpeningListener<Readable = StoreReadable> = (progress: OpeningProgress | Readable) => void;

export class EarlyReadServer {
  readonly #database: Database;
  readonly #handle: EarlyReadHandle;
  readonly #offeredAt = performance.now();
  #respondedAt = this.#offeredAt;
  #running = 0;

  constructor(database: Database, handle: EarlyReadHandle) {
    this.#database = database;
    this.#handle = handle;
  }

  async read(call: EarlyReadCall): Promise<unknown> {
    this.#running += 1;
    // Expected: a store failure, which will be reported by the verification or when the engine serves the read.
    const response = await this.#respond(call).catch(() => undefined);
    this.#running -= 1;
    this.#respondedAt = performance.now();
    return response;
  }

  /**
   * Lets the page's early reads run, and resolves when store verification may continue. Without this pause, each read
   * would wait for several time slices of verification.
   */
  async yieldToReads(): Promise<void> {
    const isBusy = (now: number): boolean =>
      now < this.#offeredAt + YIELD_MS.longest && (this.#running > 0 || now < this.#respondedAt + YIELD_MS.quiet);
    while (isBusy(performance.now())) await sleep(YIELD_MS.quiet / 2);
    await nextTask();
  }

  async #respond([operation, args]: EarlyReadCall): Promise<unknown> {
    switch (operation) {
      case "history":
        return this.#handle.history(...args);
      case "arrivals":
        return readArrivalTimes(this.#database, ...args);
      case "readValue":
        return new ValueRowStore(this.#database).read(...args);
      case "listValues":
        return new ValueRowStore(this.#database).list(...args);
    }
  }
}
