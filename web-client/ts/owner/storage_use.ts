/**
 * Monitors how much of the storage quota is used, so that the app is warned before storage fills up and the agent stops
 * working. Usage is checked on opening and then after every fixed number of writes.
 */
import type { ConclaveError } from "../rules/errors.js";
import type { StorageUseEvent } from "../rules/events.js";
import type { StorageHost } from "../hosts/host.js";

/** The fraction of the quota at which storage pressure is reported as `high`. */
const PRESSURE_HIGH = 0.8;

/**
 * The number of transitions (state changes that the engine persists) between checks of storage usage. Each post causes
 * about ten transitions of a few KiB.
 */
const TRANSITIONS_BETWEEN = 2_048;

export class StorageUseMonitor {
  readonly #host: StorageHost;
  readonly #store: string;
  readonly #emit: (event: StorageUseEvent) => void;
  #latest: StorageUseEvent = { kind: "storage", persisted: null, usage: null, quota: null, pressure: "none" };
  #transitions = 0;
  #isRefreshing = false;

  constructor(host: StorageHost, store: string, emit: (event: StorageUseEvent) => void) {
    this.#host = host;
    this.#store = store;
    this.#emit = emit;
  }

  /**
   * Counts newly stored transitions. Refreshes the usage estimate if a check is due, or if storage was reported as
   * full, which the successful write disproves.
   */
  countTransitions(transitions: number): void {
    this.#transitions += transitions;
    if (this.#transitions >= TRANSITIONS_BETWEEN || this.#latest.pressure === "full") void this.refresh();
  }

  /** Emits the host's storage estimate, if one is available. Does nothing while another refresh is running. */
  async refresh(): Promise<void> {
    if (this.#isRefreshing) return;
    this.#isRefreshing = true;
    this.#transitions = 0;
    try {
      const { persisted, usage, quota } = await this.#host.usage(this.#store);
      const isHigh = usage !== null && quota !== null && usage >= PRESSURE_HIGH * quota;
      this.#update({ kind: "storage", persisted, usage, quota, pressure: isHigh ? "high" : "none" });
    } catch {
      // Expected: `usage` rejects with a TypeError in an origin without its own storage, so there is no estimate to
      // report.
    } finally {
      this.#isRefreshing = false;
    }
  }

  /** Reports the storage as full if the error or its cause is `quota-exceeded`. */
  onFailure(error: ConclaveError): void {
    const codes = [error, error.cause].map((failure) => (failure as { readonly code?: unknown } | undefined)?.code);
    if (codes.includes("quota-exceeded")) this.#update({ ...this.#latest, pressure: "full" });
  }

  #update(event: StorageUseEvent): void {
    this.#latest = event;
    this.#emit(event);
  }
}
