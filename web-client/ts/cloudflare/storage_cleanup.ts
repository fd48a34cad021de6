/**
 * The background job that manages a Durable Object's limited storage, which nothing else monitors. It deletes the store
 * of a *former agent* (one that ran here until the app replaced it with a *successor*) at the time chosen by
 * `rules/agent_succession.ts`. It also warns the app that the object is filling up, while there is still space left.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import type { Clock } from "../time/clock.js";
import { storageWarningError, nextWarningAt } from "../rules/object/storage_capacity.js";
import { HOUR_MS } from "../rules/util/time.js";
import { AgentSuccessionStore } from "./agent_succession_store.js";

/** The storage key for the time at which the app was last warned that the object is filling up. */
const REPORTED_KEY = "conclave.filling";

/** Deletes former agents' stores and warns about low storage. The agent creates a new instance each time it wakes. */
export class StorageCleanup {
  readonly #storage: ObjectStorage;
  readonly #clock: Clock;
  readonly #onError: (error: unknown) => void;
  readonly #agentHistory: AgentSuccessionStore;
  /** The earliest time at which another time slice may run after one has failed. */
  #pausedUntil = 0;

  constructor(storage: ObjectStorage, clock: Clock, onError: (error: unknown) => void) {
    this.#storage = storage;
    this.#clock = clock;
    this.#onError = onError;
    this.#agentHistory = new AgentSuccessionStore(storage);
  }

  dueAt(): number {
    return Math.max(Math.min(this.#agentHistory.deletionDueAt, this.#lowStorageWarningDueAt()), this.#pausedUntil);
  }

  async runSlice(): Promise<void> {
    const now = this.#clock.now();
    // Set the pause up front, so that it stays in effect if this slice throws.
    this.#pausedUntil = now + HOUR_MS;
    if (this.#agentHistory.deletionDueAt <= now) this.#agentHistory.deleteNextBatch();
    if (this.#lowStorageWarningDueAt() <= now) {
      this.#storage.kv.put(REPORTED_KEY, now);
      this.#onError(storageWarningError(this.#storage.sql.databaseSize));
    }
    this.#pausedUntil = 0;
  }

  #lowStorageWarningDueAt(): number {
    // Skip the low-storage warning while a former agent's store is awaiting deletion. The warning advises deploying a
    // successor agent, which has already been done, and the former store will be deleted before its space is needed.
    if (this.#agentHistory.deletionDueAt < Infinity) return Infinity;
    return nextWarningAt(this.#storage.sql.databaseSize, this.#storage.kv.get<number>(REPORTED_KEY) ?? 0);
  }
}
