/** Runs the slices that `rules/object/patrol.ts` chooses, during one opening. */
import type { Endpoint, ObjectStorage, Residence } from "../../endpoint/index.js";
import { INDEX } from "../../rules/approvals/asked.js";
import {
  afterSlice,
  beforeSlice,
  NEVER_PATROLLED,
  nextSlice,
  type Patrol,
  patrolDueAt,
  type PatrolFacts,
} from "../../rules/object/patrol.js";
import { Ledger } from "../approvals/ledger.js";

const KEY = "conclave.patrol";

/** The steps of a slice, which then takes at most about two seconds. An object's clock stands still while it computes. */
const STEPS = { sweep: 1, scrub: 20 };

export class Patroller {
  readonly #kv: ObjectStorage["kv"];
  readonly #ledger: Ledger;
  readonly #residence: Residence;

  constructor({ kv }: ObjectStorage, endpoint: Endpoint, residence: Residence) {
    this.#kv = kv;
    this.#ledger = endpoint.part(Ledger);
    this.#residence = residence;
  }

  /** When the next slice is due, in milliseconds since the epoch. */
  async dueAt(): Promise<number> {
    return patrolDueAt(this.#stored(), await this.#facts());
  }

  /** Runs a slice, if one is due. */
  async slice(): Promise<void> {
    const [facts, patrol] = [await this.#facts(), this.#stored()];
    const slice = nextSlice(patrol, facts, Date.now());
    if (slice === undefined) return;
    this.#kv.put(KEY, beforeSlice(patrol, Date.now()));
    let next: string | undefined = slice.after;
    for (let step = 0; step < STEPS[slice.job] && next !== undefined; step++)
      next = await this.#residence.step(slice.job, next);
    this.#kv.put(KEY, afterSlice(patrol, slice, next, facts.round, Date.now()));
  }

  #stored(): Patrol {
    return this.#kv.get<Patrol>(KEY) ?? NEVER_PATROLLED;
  }

  async #facts(): Promise<PatrolFacts> {
    return { round: await this.#residence.round(), openSince: await this.#ledger.firstTime(INDEX.open) };
  }
}
