/**
 * An injectable clock. Features get the local time and their timers from a `Clock`, so that a simulation can replace
 * its time source and run a year in seconds (decision 0005).
 */
import { sleepOrThrow, startTimer, type TimeLimit, withDeadline } from "./timer.js";

/** The source of time and timers behind a {@link Clock}. */
export interface TimeSource {
  /** Returns the local time in milliseconds since the epoch. For the deployment's time, use `Endpoint.now`. */
  readonly now: () => number;
  /** Returns the time in milliseconds on a monotonic clock, which is unaffected by changes to the system time. */
  readonly monotonic: () => number;
  /** Calls a callback after a delay, and returns a function that cancels the timer. */
  readonly startTimer: typeof startTimer;
}

const RUNTIME: TimeSource = { now: () => Date.now(), monotonic: () => performance.now(), startTimer };

/** Provides the local time and timers. Uses the runtime's own unless a `source` is given. */
export class Clock implements TimeSource {
  readonly now: TimeSource["now"];
  readonly monotonic: TimeSource["monotonic"];
  readonly startTimer: TimeSource["startTimer"];

  constructor(source = RUNTIME) {
    this.now = source.now;
    this.monotonic = source.monotonic;
    this.startTimer = source.startTimer;
  }

  /** Resolves after `delayMs` on this clock, or rejects with the signal's reason if it aborts first. */
  sleepOrThrow(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
    return sleepOrThrow(delayMs, signal, this.startTimer);
  }

  /**
   * Runs `work` with a signal that aborts when `limit` expires on this clock, when `outer` aborts, or when the work
   * finishes.
   */
  withDeadline<T>(
    limit: TimeLimit,
    outer: AbortSignal | undefined,
    work: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    return withDeadline(limit, outer, work, this.startTimer);
  }
}
