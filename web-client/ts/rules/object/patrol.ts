/**
 * Decides when an object patrols its conversations, and which slice comes next (decision 0074). Does no I/O. Start at `nextSlice`.
 *
 * - The *sweep* finds the envelopes whose webhooks were lost, and renews the subscriptions. It runs daily, and hourly while a
 *   request is open.
 * - The *scrub* verifies the whole store. It follows a sweep once a week, so it needs no opening of its own.
 */
import { DAY_MS, HOUR_MS } from "../util/time.js";

const SCRUB_EVERY_MS = 7 * DAY_MS;

/** The wait after a slice that has failed. */
const PAUSE_MS = 600_000;

/** A part of a job. `after` is where the last part ended, and empty for the first. */
export interface Slice {
  readonly job: "sweep" | "scrub";
  readonly after: string;
}

/** What an object stores. Times are in milliseconds since the epoch. */
export interface Patrol {
  /** The round of the subscriptions in which the last sweep began. */
  readonly round?: number;
  readonly sweptAt: number;
  readonly scrubbedAt: number;
  /** Where each job that is under way goes on. */
  readonly underWay: { readonly [Job in Slice["job"]]?: string | undefined };
  readonly pausedUntil: number;
}

/** What the open agent knows. */
export interface PatrolFacts {
  /** It changes when all subscriptions must be made again, such as after a restart of the Router. */
  readonly round: number;
  /** When the oldest open request was made; `Infinity` if none is open. */
  readonly openSince: number;
}

export const NEVER_PATROLLED: Patrol = { sweptAt: 0, scrubbedAt: 0, underWay: {}, pausedUntil: 0 };

function sweepDueAt({ round, sweptAt, underWay }: Patrol, facts: PatrolFacts): number {
  if (round !== facts.round || underWay.sweep !== undefined) return 0;
  // At the full hour, so that the approvals' look at midnight shares an opening with it.
  const hourly = (Math.floor(Math.max(sweptAt, facts.openSince) / HOUR_MS) + 1) * HOUR_MS;
  return Math.min(hourly, sweptAt + DAY_MS);
}

/** When the next slice is due. */
export const patrolDueAt = (patrol: Patrol, facts: PatrolFacts): number =>
  Math.max(patrol.underWay.scrub === undefined ? sweepDueAt(patrol, facts) : 0, patrol.pausedUntil);

/** A sweep interrupts a scrub, because somebody may be waiting for it. */
export function nextSlice(patrol: Patrol, facts: PatrolFacts, now: number): Slice | undefined {
  if (now < patrolDueAt(patrol, facts)) return undefined;
  if (now < sweepDueAt(patrol, facts)) return { job: "scrub", after: patrol.underWay.scrub ?? "" };
  return { job: "sweep", after: (patrol.round === facts.round && patrol.underWay.sweep) || "" };
}

/** Counts a slice as failed before it begins. So one that resets the object also waits for its next attempt. */
export const beforeSlice = (patrol: Patrol, now: number): Patrol => ({ ...patrol, pausedUntil: now + PAUSE_MS });

/** `next` is where the job goes on, and `undefined` at its end. `round` is that from before the slice. */
export function afterSlice(
  patrol: Patrol,
  { job }: Slice,
  next: string | undefined,
  round: number,
  now: number,
): Patrol {
  const going = { ...patrol, underWay: { ...patrol.underWay, [job]: next }, pausedUntil: 0 };
  if (job === "scrub") return next === undefined ? { ...going, scrubbedAt: now } : going;
  if (next !== undefined) return { ...going, round };
  const scrub = going.underWay.scrub ?? (now >= patrol.scrubbedAt + SCRUB_EVERY_MS ? "" : undefined);
  return { ...going, round, sweptAt: now, underWay: { scrub } };
}
