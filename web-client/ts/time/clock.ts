/**
 * A simulation must run a year in seconds. So the features take the local time and their timers from a `Clock`, whose source the simulation
 * replaces (decision 0005).
 */
import { sleepOrThrow, startTimer, type TimeLimit, withDeadline } from "./timer.js";

/** Where a {@link Clock} gets its time. */
export interface TimeSource {
  /** Milliseconds since the epoch, on the local clock. `Endpoint.now` has the deployment's time. */
  readonly now: () => number;
  /** Milliseconds on a clock that is never set. */
  readonly monotonic: () => number;
  /** Like the function `startTimer`. */
  readonly startTimer: typeof startTimer;
}

const RUNTIME: TimeSource = { now: () => Date.now(), monotonic: () => performance.now(), startTimer };

/** The local time and timers. Without a `source`, they are the runtime's. */
export class Clock implements TimeSource {
  readonly now: TimeSource["now"];
  readonly monotonic: TimeSource["monotonic"];
  readonly startTimer: TimeSource["startTimer"];

  constructor(source = RUNTIME) {
    this.now = source.now;
    this.monotonic = source.monotonic;
    this.startTimer = source.startTimer;
  }

  /** Waits for `delayMs`, or throws the signal's reason. */
  sleepOrThrow(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
    return sleepOrThrow(delayMs, signal, this.startTimer);
  }

  /** Like the function `withDeadline`, on this clock. */
  withDeadline<T>(
    limit: TimeLimit,
    outer: AbortSignal | undefined,
    work: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    return withDeadline(limit, outer, work, this.startTimer);
  }
}
