/**
 * The background job that manages a Durable Object's limited storage, which nothing else monitors. It deletes the store
 * of a *former agent* (one that ran here until the app replaced it with a *successor*) at the time chosen by
 * `rules/succession.ts`. It also warns the app that the object is filling up, while there is still space left.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import type { Clock } from "../time/clock.js";
import { fillingUp, reportDueAt } from "../rules/object/capacity.js";
import { HOUR_MS } from "../rules/util/time.js";
import { StoredLineage } from "./lineage.js";

/** The storage key for the time at which the app was last warned that the object is filling up. */
const REPORTED_KEY = "conclave.filling";

/** Deletes former agents' stores and warns about low storage. The agent creates a new instance each time it wakes. */
export class Upkeep {
  readonly #storage: ObjectStorage;
  readonly #clock: Clock;
  readonly #onError: (error: unknown) => void;
  readonly #lineage: StoredLineage;
  /** The earliest time at which another time slice may run after one has failed. */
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
    // Set the pause up front, so that it stays in effect if this slice throws.
    this.#pausedUntil = now + HOUR_MS;
    if (this.#lineage.deletionDueAt <= now) this.#lineage.deleteSome();
    if (this.#reportDueAt() <= now) {
      this.#storage.kv.put(REPORTED_KEY, now);
      this.#onError(fillingUp(this.#storage.sql.databaseSize));
    }
    this.#pausedUntil = 0;
  }

  #reportDueAt(): number {
    // Skip the low-storage warning while a former agent's store is awaiting deletion. The warning advises deploying a
    // successor agent, which has already been done, and the former store will be deleted before its space is needed.
    if (this.#lineage.deletionDueAt < Infinity) return Infinity;
    return reportDueAt(this.#storage.sql.databaseSize, this.#storage.kv.get<number>(REPORTED_KEY) ?? 0);
  }
}
