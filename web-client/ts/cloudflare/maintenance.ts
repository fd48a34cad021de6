/**
 * Runs two periodic jobs, because a sleeping agent would otherwise never notice a lost webhook or a corrupt store: the
 * *sweep* finds envelopes whose webhooks were lost, and the *scrub* verifies the store.
 *
 * An alarm has limited CPU time, so each job runs in time slices and persists a cursor after each one.
 * `cloudflare/rules/maintenance.ts` decides which slice is due.
 */
import type { ConversationCache } from "../endpoint/conversation_cache.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import {
  stateAfterSlice,
  stateBeforeSlice,
  NEVER_MAINTAINED,
  nextMaintenanceSlice,
  type MaintenanceState,
  maintenanceDueAt,
} from "./rules/maintenance.js";

/** The storage key of the maintenance state, which is persisted under the name "patrol". */
const KEY = "conclave.patrol";

/**
 * The number of steps per time slice, chosen to take about two seconds at most. Elapsed time cannot be measured,
 * because a Durable Object's clock does not advance while it computes.
 */
const STEPS = { sweep: 1, scrub: 20 };

/**
 * Resets the maintenance state. Call it when a successor has replaced the object's agent, because the cursors refer to
 * the old store.
 */
export const restartMaintenance = ({ kv }: ObjectStorage): void => void kv.delete(KEY);

/** Work that runs in time slices, at most one per alarm. */
export interface BackgroundJob {
  /** Returns when the next time slice is due, in milliseconds since the epoch. */
  dueAt(): number | Promise<number>;
  runSlice(): Promise<void>;
}

/** Returns the first of `jobs` that is due, if any. */
export async function findDueJob(jobs: readonly BackgroundJob[]): Promise<BackgroundJob | undefined> {
  for (const job of jobs) if ((await job.dueAt()) <= Date.now()) return job;
  return undefined;
}

export class MaintenanceRunner implements BackgroundJob {
  readonly #kv: ObjectStorage["kv"];
  readonly #cache: ConversationCache;

  constructor({ kv }: ObjectStorage, cache: ConversationCache) {
    this.#kv = kv;
    this.#cache = cache;
  }

  async dueAt(): Promise<number> {
    return maintenanceDueAt(this.#readState(), await this.#cache.pushSubscriptionGeneration());
  }

  /** Runs one time slice of the sweep or the scrub, if one is due. */
  async runSlice(): Promise<void> {
    const round = await this.#cache.pushSubscriptionGeneration();
    const state = this.#readState();
    const slice = nextMaintenanceSlice(state, round, Date.now());
    if (slice === undefined) return;
    this.#kv.put(KEY, stateBeforeSlice(state, Date.now()));
    let next: string | undefined = slice.after;
    for (let step = 0; step < STEPS[slice.job] && next !== undefined; step++)
      next = await this.#cache.runMaintenanceStep(slice.job, next);
    this.#kv.put(KEY, stateAfterSlice(state, slice, next, round, Date.now()));
  }

  #readState(): MaintenanceState {
    return this.#kv.get<MaintenanceState>(KEY) ?? NEVER_MAINTAINED;
  }
}
