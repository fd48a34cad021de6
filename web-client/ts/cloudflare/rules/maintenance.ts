/**
 * Decides which time slice of maintenance is due. Waking an `AgentObject` costs money and each alarm has limited CPU
 * time, so its two maintenance jobs run infrequently and in slices. Does no I/O. Start at `nextMaintenanceSlice`.
 *
 * - The *sweep* finds envelopes whose webhooks were lost, and renews the push subscriptions. It runs daily, and
 *   whenever `round` changes.
 * - The *scrub* verifies the whole store. It runs once a week, right after a sweep, so that the agent does not have to
 *   wake just for it.
 *
 * `round` is a generation number that changes when all push subscriptions must be recreated, for example after the
 * backend is restored.
 */
import { DAY_MS } from "../../rules/util/time.js";

const SCRUB_EVERY_MS = 7 * DAY_MS;

/** The delay before retrying a failed time slice. */
const PAUSE_MS = 600_000;

/**
 * A time slice of a maintenance job. `after` is the cursor where the previous slice stopped, or empty for the first
 * slice.
 */
export interface MaintenanceTimeSlice {
  readonly job: "sweep" | "scrub";
  readonly after: string;
}

/** The persisted state of an object's maintenance jobs. Times are in milliseconds since the epoch. */
export interface MaintenanceState {
  /**
   * The value of the push subscription generation when the last sweep for lost webhooks started. The generation changes
   * whenever all push subscriptions must be recreated.
   */
  readonly round?: number;
  readonly sweptAt: number;
  readonly scrubbedAt: number;
  /** The cursor of each unfinished job. */
  readonly underWay: { readonly [Job in MaintenanceTimeSlice["job"]]?: string | undefined };
  /** The earliest time at which another slice may run, if the last one did not succeed. */
  readonly pausedUntil: number;
}

export const NEVER_MAINTAINED: MaintenanceState = { sweptAt: 0, scrubbedAt: 0, underWay: {}, pausedUntil: 0 };

const topicSweepDueAt = (state: MaintenanceState, round: number): number =>
  state.round !== round || state.underWay.sweep !== undefined ? 0 : state.sweptAt + DAY_MS;

/** Returns when the next time slice of maintenance is due, in milliseconds since the epoch. */
export const maintenanceDueAt = (state: MaintenanceState, round: number): number =>
  Math.max(state.underWay.scrub === undefined ? topicSweepDueAt(state, round) : 0, state.pausedUntil);

/**
 * Returns the time slice to run now, if any. A sweep takes priority over an unfinished scrub, because someone may be
 * waiting on a post whose webhook was lost.
 */
export function nextMaintenanceSlice(
  state: MaintenanceState,
  round: number,
  now: number,
): MaintenanceTimeSlice | undefined {
  if (now < maintenanceDueAt(state, round)) return undefined;
  if (now < topicSweepDueAt(state, round)) return { job: "scrub", after: state.underWay.scrub ?? "" };
  return { job: "sweep", after: (state.round === round && state.underWay.sweep) || "" };
}

/**
 * Returns the state to persist before a slice starts. It marks the slice as failed in advance, so that the retry delay
 * applies even if the slice crashes the object.
 */
export const stateBeforeSlice = (state: MaintenanceState, now: number): MaintenanceState => ({
  ...state,
  pausedUntil: now + PAUSE_MS,
});

/**
 * Returns the state to persist after a successful slice. `next` is the cursor to resume from, or `undefined` if the job
 * has finished. `round` is the subscription generation that was read before the slice started.
 */
export function stateAfterSlice(
  state: MaintenanceState,
  { job }: MaintenanceTimeSlice,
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
