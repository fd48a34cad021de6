/**
 * The background jobs around the receipt store. They report what a former agent has left unfinished, add the dates that the Registry
 * could not give at first, delete former stores, and say when the object is filling up.
 *
 * They run in time slices, like those of `../maintenance.ts`. Start at `slice`.
 */
import type { Endpoint, ObjectStorage } from "../../../endpoint/index.js";
import { belongsTo } from "../../../rules/approvals/asked.js";
import { ConclaveError } from "../../../rules/errors.js";
import type { Fields } from "../../../rules/log/line.js";
import { fillingUp, reportDueAt } from "../../../rules/object/capacity.js";
import { HOUR_MS } from "../../../rules/util/time.js";
import { StoredLineage } from "../lineage.js";
import type { KeptApprovals } from "./kept_approvals.js";
import { ReceiptStore, type Row } from "./receipt_store.js";
import { handedOver, receiptIn } from "./rows.js";

const REPORTED_KEY = "conclave.filling";

/** The rows of one slice. */
const ROWS_MAX = 32;

export interface UpkeepHandlers {
  onError(error: unknown, ids?: Fields): void;
  /** Called for a request that came over HTTP, whose caller a former agent has not told. */
  onLostOverHttp(key: string): void;
}

/** One instance serves one opening of the agent. */
export class Upkeep {
  readonly #storage: ObjectStorage;
  readonly #endpoint: Endpoint;
  readonly #kept: KeptApprovals;
  readonly #handlers: UpkeepHandlers;
  readonly #store: ReceiptStore;
  readonly #lineage: StoredLineage;
  /** No slice runs before this time, because one has failed. */
  #pausedUntil = 0;
  #datingPausedUntil = 0;

  constructor(storage: ObjectStorage, endpoint: Endpoint, kept: KeptApprovals, handlers: UpkeepHandlers) {
    this.#storage = storage;
    this.#endpoint = endpoint;
    this.#kept = kept;
    this.#handlers = handlers;
    this.#store = new ReceiptStore(storage);
    this.#lineage = new StoredLineage(storage);
  }

  /** When the next slice is due, in milliseconds since the epoch. */
  dueAt(): number {
    const abandoned = this.#store.abandoned(this.#endpoint.address, 1).length > 0 ? 0 : Infinity;
    const undated = this.#store.inStage("undated", 1).length > 0 ? this.#datingPausedUntil : Infinity;
    return Math.max(Math.min(abandoned, undated, this.#lineage.deletionDueAt, this.#reportDueAt()), this.#pausedUntil);
  }

  async slice(): Promise<void> {
    const now = this.#endpoint.clock.now();
    this.#pausedUntil = now + HOUR_MS;
    for (const row of this.#store.abandoned(this.#endpoint.address, ROWS_MAX)) this.#report(row);
    if (this.#lineage.deletionDueAt <= now) this.#lineage.deleteSome();
    if (this.#reportDueAt() <= now) {
      this.#storage.kv.put(REPORTED_KEY, now);
      this.#handlers.onError(fillingUp(this.#storage.sql.databaseSize));
    }
    if (this.#datingPausedUntil <= now && !(await this.#dateSome())) this.#datingPausedUntil = now + HOUR_MS;
    this.#pausedUntil = 0;
  }

  #reportDueAt(): number {
    // The advice is to deploy a successor. That has happened, and the former store goes before the room is needed.
    if (this.#lineage.deletionDueAt < Infinity) return Infinity;
    return reportDueAt(this.#storage.sql.databaseSize, this.#storage.kv.get<number>(REPORTED_KEY) ?? 0);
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
