/**
 * Runs the periodic maintenance of an `AgentObject`. The *sweep* finds envelopes whose webhooks were lost, and the *scrub* verifies
 * the store.
 *
 * An alarm has limited CPU time, so each job runs in time slices, and stores a cursor after each. `rules/object/maintenance.ts`
 * decides which slice is due.
 */
import type { Endpoint, ObjectStorage, ConversationCache } from "../../endpoint/index.js";
import { INDEX } from "../../rules/approvals/asked.js";
import {
  afterSlice,
  beforeSlice,
  NEVER_MAINTAINED,
  nextSlice,
  type MaintenanceState,
  maintenanceDueAt,
  type MaintenanceFacts,
} from "../../rules/object/maintenance.js";
import { firstTime } from "../tables/table.js";

/** "patrol" is the stored name of the maintenance state. */
const KEY = "conclave.patrol";

/** The steps in one slice: about two seconds at most. Time cannot be measured, because an object's clock stands still while it computes. */
const STEPS = { sweep: 1, scrub: 20 };

/** Call it for a new agent: the cursors belong to its predecessor's store. */
export const restartMaintenance = ({ kv }: ObjectStorage): void => void kv.delete(KEY);

export class MaintenanceRunner {
  readonly #kv: ObjectStorage["kv"];
  readonly #endpoint: Endpoint;
  readonly #cache: ConversationCache;

  constructor({ kv }: ObjectStorage, endpoint: Endpoint, cache: ConversationCache) {
    this.#kv = kv;
    this.#endpoint = endpoint;
    this.#cache = cache;
  }

  /** When the next slice is due, in milliseconds since the epoch. */
  async dueAt(): Promise<number> {
    return maintenanceDueAt(this.#stored(), await this.#facts());
  }

  /** Runs a slice, if one is due. */
  async slice(): Promise<void> {
    const facts = await this.#facts();
    const state = this.#stored();
    const slice = nextSlice(state, facts, Date.now());
    if (slice === undefined) return;
    this.#kv.put(KEY, beforeSlice(state, Date.now()));
    let next: string | undefined = slice.after;
    for (let step = 0; step < STEPS[slice.job] && next !== undefined; step++)
      next = await this.#cache.step(slice.job, next);
    this.#kv.put(KEY, afterSlice(state, slice, next, facts.round, Date.now()));
  }

  #stored(): MaintenanceState {
    return this.#kv.get<MaintenanceState>(KEY) ?? NEVER_MAINTAINED;
  }

  async #facts(): Promise<MaintenanceFacts> {
    return { round: await this.#cache.round(), openSince: await firstTime(this.#endpoint, INDEX.open) };
  }
}
