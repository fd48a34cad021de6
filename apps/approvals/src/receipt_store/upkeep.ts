/**
 * Two kinds of rows in the receipt store are unfinished, and no post will come to finish them. So this background job does, a few rows
 * at a time. Start at `slice`.
 *
 * - An agent that has lost its key is replaced by a *successor* in the same object. The rows that this *former* agent has left open,
 *   or whose results it has not given to the app, are reported once.
 * - A receipt has no timestamp if the Registry could not be reached when its approval ended. The job asks for one again.
 */
import { ConclaveError } from "@conclave/client";
import { type ExtendedEndpoint, type Fields, HOUR_MS, type SlicedJob } from "@conclave/client/extension";
import { belongsTo } from "../asking/rules/asked.js";
import type { KeptApprovals } from "./kept_approvals.js";
import type { ReceiptStore, Row } from "./receipt_store.js";
import { handedOver, receiptIn } from "./rows.js";

/** The rows of one slice. */
const ROWS_MAX = 32;

export interface UpkeepHandlers {
  onError(error: unknown, ids?: Fields): void;
  /** Called for a former agent's request that came over HTTP. Its caller may still wait for the result. */
  onLostOverHttp(key: string): void;
}

/** The agent makes a new instance each time it wakes. */
export class ReceiptUpkeep implements SlicedJob {
  readonly #endpoint: ExtendedEndpoint;
  readonly #kept: KeptApprovals;
  readonly #handlers: UpkeepHandlers;
  readonly #store: ReceiptStore;
  /** No slice runs before this time, because one has failed. */
  #pausedUntil = 0;
  /** The Registry is not asked before this time, because it has failed to give a timestamp. */
  #datingPausedUntil = 0;

  constructor(store: ReceiptStore, endpoint: ExtendedEndpoint, kept: KeptApprovals, handlers: UpkeepHandlers) {
    this.#endpoint = endpoint;
    this.#kept = kept;
    this.#handlers = handlers;
    this.#store = store;
  }

  dueAt(): number {
    const abandoned = this.#store.abandoned(this.#endpoint.address, 1).length > 0 ? 0 : Infinity;
    const undated = this.#store.inStage("undated", 1).length > 0 ? this.#datingPausedUntil : Infinity;
    return Math.max(Math.min(abandoned, undated), this.#pausedUntil);
  }

  async slice(): Promise<void> {
    const now = this.#endpoint.clock.now();
    this.#pausedUntil = now + HOUR_MS;
    for (const row of this.#store.abandoned(this.#endpoint.address, ROWS_MAX)) this.#report(row);
    if (this.#datingPausedUntil <= now && !(await this.#dateSome())) this.#datingPausedUntil = now + HOUR_MS;
    this.#pausedUntil = 0;
  }

  /** A successor cannot end its predecessor's request, and does not know whether the app has acted on its result. */
  #report(row: Row): void {
    const { key, asker, stage } = row;
    const message =
      stage === "open"
        ? `the request "${key}" is lost: ${asker} has left it open, and may have ended it since. Repeat the call to ask again`
        : `the result of "${key}" may not have been handled: ${asker} has ended it as ${receiptIn(row).outcome.payload.outcome}`;
    this.#store.put(stage === "open" ? { ...row, stage: "lost" } : handedOver(row));
    this.#handlers.onError(new ConclaveError("agent-lost", message), { key });
    if (belongsTo(row, "http")) this.#handlers.onLostOverHttp(key);
  }

  /** Resolves with `false` if the Registry gives no date. */
  async #dateSome(): Promise<boolean> {
    for (const { key } of this.#store.inStage("undated", ROWS_MAX))
      if (!(await this.#kept.date(this.#endpoint, key))) return false;
    return true;
  }
}
