/**
 * A Durable Object's storage is limited, and nobody watches it. So this job deletes the store of a *former agent*, which ran here until the
 * app replaced it by a new one, its *successor*. `rules/succession.ts` says when. The job also warns the app that the object is filling up,
 * while there is still room.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import type { Clock } from "../time/clock.js";
import { fillingUp, reportDueAt } from "../rules/object/capacity.js";
import { HOUR_MS } from "../rules/util/time.js";
import { StoredLineage } from "./lineage.js";

/** When the app was last warned. */
const REPORTED_KEY = "conclave.filling";

/** The agent makes a new instance each time it wakes. */
export class Upkeep {
  readonly #storage: ObjectStorage;
  readonly #clock: Clock;
  readonly #onError: (error: unknown) => void;
  readonly #lineage: StoredLineage;
  /** No slice runs before this time, because one has failed. */
  #pausedUntil = 0;

  constructor(storage: ObjectStorage, clock: Clock, onError: (error: unknown) => void) {
    this.#storage = storage;
    this.#clock = clock;
    this.#onError = onError;
    this.#lineage = new StoredLineage(storage);
  }

  dueAt(): number {
    return Math.max(Math.min(this.#lineage.deletionDueAt, this.#reportDueAt()), this.#pausedUntil);
  }

  async slice(): Promise<void> {
    const now = this.#clock.now();
    // The pause stays if this slice throws.
    this.#pausedUntil = now + HOUR_MS;
    if (this.#lineage.deletionDueAt <= now) this.#lineage.deleteSome();
    if (this.#reportDueAt() <= now) {
      this.#storage.kv.put(REPORTED_KEY, now);
      this.#onError(fillingUp(this.#storage.sql.databaseSize));
    }
    this.#pausedUntil = 0;
  }

  #reportDueAt(): number {
    // The advice is to deploy a successor. That has happened, and the former store goes before the room is needed.
    if (this.#lineage.deletionDueAt < Infinity) return Infinity;
    return reportDueAt(this.#storage.sql.databaseSize, this.#storage.kv.get<number>(REPORTED_KEY) ?? 0);
  }
}
