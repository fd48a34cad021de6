/**
 * The check of a long history takes seconds, and the engine starts only after it. Meanwhile this class answers the few reads that a page
 * needs to show its conversations (decision 0086). It runs beside the check. `endpoint/opening/early_client.ts` is the page's side.
 */
import type { EarlyHandle } from "../conclave_web_client.js";
import type { Address, OpeningProgress } from "../rules/types.js";
import type { Database } from "../hosts/host.js";
import { sleep } from "../time/timer.js";
import { nextTask } from "../time/yield.js";
import { readArrivals } from "./arrivals.js";
import { listValues, readValue } from "./value_rows.js";

/** The check waits until the page has made no read for `quiet`, but not later than `longest` after the offer. */
const GIVE_WAY_MS = { quiet: 30, longest: 1_000 };

/** A call of one of the `OPERATIONS` that can be answered early. Its `history` has no re-anchors. */
export type EarlyCall =
  | readonly ["history", [address: string, queryJson: string]]
  | readonly ["arrivals", [address: string, hashes: string[]]]
  | readonly ["readValue", [key: string]]
  | readonly ["listValues", [prefix: string, after: string]];

/** Says that a store can be read, although its check has not ended. */
export interface EarlyOffer {
  readonly phase: "readable";
  /** The agent's name. */
  readonly name: string;
  /** The conversations that can be read, each with its number of posts. */
  readonly posts: readonly (readonly [Address, number])[];
  /** Resolves with `undefined` if only the engine can answer. It never rejects, and never settles if its worker has died. */
  readonly read: (call: EarlyCall) => Promise<unknown>;
}

/** Gets the progress of an opening. It gets an offer only if the setting `readsEarly` asks for one. */
export type OpeningListener = (progress: OpeningProgress | EarlyOffer) => void;

export class EarlyReads {
  readonly #database: Database;
  readonly #handle: EarlyHandle;
  readonly #offeredAt = performance.now();
  #answeredAt = this.#offeredAt;
  #running = 0;

  constructor(database: Database, handle: EarlyHandle) {
    this.#database = database;
    this.#handle = handle;
  }

  async read(call: EarlyCall): Promise<unknown> {
    this.#running += 1;
    // Expected: a fault of the store, which the check or the engine's answer reports.
    const answer = await this.#answer(call).catch(() => undefined);
    this.#running -= 1;
    this.#answeredAt = performance.now();
    return answer;
  }

  /** Resolves when the check may go on. Each read would otherwise wait for several of its slices. */
  async giveWay(): Promise<void> {
    const isBusy = (now: number): boolean =>
      now < this.#offeredAt + GIVE_WAY_MS.longest && (this.#running > 0 || now < this.#answeredAt + GIVE_WAY_MS.quiet);
    while (isBusy(performance.now())) await sleep(GIVE_WAY_MS.quiet / 2);
    await nextTask();
  }

  async #answer([operation, args]: EarlyCall): Promise<unknown> {
    switch (operation) {
      case "history":
        return this.#handle.history(...args);
      case "arrivals":
        return readArrivals(this.#database, ...args);
      case "readValue":
        return readValue(this.#database, ...args);
      case "listValues":
        return listValues(this.#database, ...args);
    }
  }
}
