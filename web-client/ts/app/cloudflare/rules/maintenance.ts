/**
 * Each wake of an `AgentObject` costs money, and each alarm has limited CPU time. So its two maintenance jobs run seldom, and in time
 * slices. This file decides which slice is due. Does no I/O. Start at `nextSlice`.
 *
 * - The *sweep* finds the envelopes whose webhooks were lost, and renews the subscriptions. It runs daily, and hourly while the agent
 *   waits for somebody's post.
 * - The *scrub* verifies the whole store. It follows a sweep once a week, so the agent need not wake for it.
 */
import { DAY_MS, HOUR_MS } from "../../../rules/util/time.js";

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

/** What the open agent knows. */
export interface MaintenanceFacts {
  /** A generation number. It changes when all push subscriptions must be made again, such as after a restore of the backend. */
  readonly round: number;
  /** Since when the agent has been waiting for somebody's post; `Infinity` if it waits for none. */
  readonly waitingSince: number;
}

export const NEVER_MAINTAINED: MaintenanceState = { sweptAt: 0, scrubbedAt: 0, underWay: {}, pausedUntil: 0 };

function sweepDueAt({ round, sweptAt, underWay }: MaintenanceState, facts: MaintenanceFacts): number {
  if (round !== facts.round || underWay.sweep !== undefined) return 0;
  // At the full hour, so that one wake at midnight also serves the daily work of a subclass such as `ApprovalAgent`.
  const hourly = (Math.floor(Math.max(sweptAt, facts.waitingSince) / HOUR_MS) + 1) * HOUR_MS;
  return Math.min(hourly, sweptAt + DAY_MS);
}

/** When the next slice is due. */
export const maintenanceDueAt = (state: MaintenanceState, facts: MaintenanceFacts): number =>
  Math.max(state.underWay.scrub === undefined ? sweepDueAt(state, facts) : 0, state.pausedUntil);

/** A sweep interrupts a scrub, because somebody may be waiting for it. */
export function nextSlice(state: MaintenanceState, facts: MaintenanceFacts, now: number): Slice | undefined {
  if (now < maintenanceDueAt(state, facts)) return undefined;
  if (now < sweepDueAt(state, facts)) return { job: "scrub", after: state.underWay.scrub ?? "" };
  return { job: "sweep", after: (state.round === facts.round && state.underWay.sweep) || "" };
}

/** Counts a slice as failed before it begins. So one that resets the object also waits for its next attempt. */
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
