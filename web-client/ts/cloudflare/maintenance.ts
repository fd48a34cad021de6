/**
 * A sleeping agent would never notice a lost webhook or a damaged store. So it runs two periodic jobs: the *sweep* finds envelopes whose
 * webhooks were lost, and the *scrub* verifies the store.
 *
 * An alarm has limited CPU time, so each job runs in time slices, and stores a cursor after each. `cloudflare/rules/maintenance.ts`
 * decides which slice is due.
 */
import type { ConversationCache } from "../endpoint/conversation_cache.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import {
  afterSlice,
  beforeSlice,
  NEVER_MAINTAINED,
  nextSlice,
  type MaintenanceState,
  maintenanceDueAt,
} from "./rules/maintenance.js";

/** "patrol" is the stored name of the maintenance state. */
const KEY = "conclave.patrol";

/** The steps in one slice: about two seconds at most. Time cannot be measured, because an object's clock stands still while it computes. */
const STEPS = { sweep: 1, scrub: 20 };

/** Call it when a new agent has replaced the object's old one: the cursors belong to the old store. */
export const restartMaintenance = ({ kv }: ObjectStorage): void => void kv.delete(KEY);

export class MaintenanceRunner {
  readonly #kv: ObjectStorage["kv"];
  readonly #cache: ConversationCache;

  constructor({ kv }: ObjectStorage, cache: ConversationCache) {
    this.#kv = kv;
    this.#cache = cache;
  }

  /** When the next slice is due, in milliseconds since the epoch. */
  async dueAt(): Promise<number> {
    return maintenanceDueAt(this.#stored(), await this.#cache.round());
  }

  /** Runs a slice, if one is due. */
  async slice(): Promise<void> {
    const round = await this.#cache.round();
    const state = this.#stored();
    const slice = nextSlice(state, round, Date.now());
    if (slice === undefined) return;
    this.#kv.put(KEY, beforeSlice(state, Date.now()));
    let next: string | undefined = slice.after;
    for (let step = 0; step < STEPS[slice.job] && next !== undefined; step++)
      next = await this.#cache.step(slice.job, next);
    this.#kv.put(KEY, afterSlice(state, slice, next, round, Date.now()));
  }

  #stored(): MaintenanceState {
    return this.#kv.get<MaintenanceState>(KEY) ?? NEVER_MAINTAINED;
  }
}
