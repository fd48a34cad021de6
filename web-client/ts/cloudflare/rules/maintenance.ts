/**
 * Each wake of an `AgentObject` costs money, and each alarm has limited CPU time. So its two maintenance jobs run seldom, and in time
 * slices. This file decides which slice is due. Does no I/O. Start at `nextSlice`.
 *
 * - The *sweep* finds the envelopes whose webhooks were lost, and renews the subscriptions. It runs daily, and in each new `round`.
 * - The *scrub* verifies the whole store. It follows a sweep once a week, so the agent need not wake for it.
 *
 * A `round` is a generation number. It changes when all push subscriptions must be made again, such as after a restore of the backend.
 */
import { DAY_MS } from "../../rules/util/time.js";

const SCRUB_EVERY_MS = 7 * DAY_MS;

/** The wait after a slice that has failed. */
const PAUSE_MS = 600_000;

/** A time slice of a job. `after` is the cursor at which the last slice ended, and empty for the first. */
export interface Slice {
  readonly job: "sweep" | "scrub";
  readonly after: string;
}

/** What an object stores. Times are in milliseconds since the epoch. */
export interface MaintenanceState {
  /** The generation of the push subscriptions in which the last sweep began. */
  readonly round?: number;
  readonly sweptAt: number;
  readonly scrubbedAt: number;
  /** The cursor of each unfinished job. */
  readonly underWay: { readonly [Job in Slice["job"]]?: string | undefined };
  /** No slice runs before this time, because the last one has not succeeded. */
  readonly pausedUntil: number;
}

export const NEVER_MAINTAINED: MaintenanceState = { sweptAt: 0, scrubbedAt: 0, underWay: {}, pausedUntil: 0 };

const sweepDueAt = (state: MaintenanceState, round: number): number =>
  state.round !== round || state.underWay.sweep !== undefined ? 0 : state.sweptAt + DAY_MS;

/** When the next slice is due. */
export const maintenanceDueAt = (state: MaintenanceState, round: number): number =>
  Math.max(state.underWay.scrub === undefined ? sweepDueAt(state, round) : 0, state.pausedUntil);

/** A sweep interrupts a scrub, because the sender of a lost webhook's post may be waiting. */
export function nextSlice(state: MaintenanceState, round: number, now: number): Slice | undefined {
  if (now < maintenanceDueAt(state, round)) return undefined;
  if (now < sweepDueAt(state, round)) return { job: "scrub", after: state.underWay.scrub ?? "" };
  return { job: "sweep", after: (state.round === round && state.underWay.sweep) || "" };
}

/** Counts a slice as failed before it begins. So one that crashes the object also waits for its next attempt. */
export const beforeSlice = (state: MaintenanceState, now: number): MaintenanceState => ({
  ...state,
  pausedUntil: now + PAUSE_MS,
});

/** `next` is where the job goes on, and `undefined` at its end. `round` is that from before the slice. */
export function afterSlice(
  state: MaintenanceState,
  { job }: Slice,
  next: string | undefined,
  round: number,
  now: number,
): MaintenanceState {
  const going = { ...state, underWay: { ...state.underWay, [job]: next }, pausedUntil: 0 };
  if (job === "scrub") return next === undefined ? { ...going, scrubbedAt: now } : going;
  if (next !== undefined) return { ...going, round };
  const scrub = going.underWay.scrub ?? (now >= state.scrubbedAt + SCRUB_EVERY_MS ? "" : undefined);
  return { ...going, round, sweptAt: now, underWay: { scrub } };
}
