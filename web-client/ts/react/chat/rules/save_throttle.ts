/**
 * Throttles the saving of a draft, because each save is a durable commit and a user types several characters a second.
 * The throttle fires on both the leading and the trailing edge, so no change waits longer than the interval, even while
 * the user keeps typing. Does no I/O.
 */

/** The minimum interval between two requested saves, and therefore the most typing that a crash can lose. */
const INTERVAL_MS = 2_000;

/** The part of a `Clock` that the throttle uses. */
interface Timers {
  monotonic(): number;
  startTimer(callback: () => void, delayMs: number): () => void;
}

export class SaveThrottle {
  readonly #timers: Timers;
  readonly #save: () => void;
  #savedAt = -Infinity;
  #cancelTimer: (() => void) | undefined;

  /** `save` must read the draft when it is called, so that a delayed save never writes text that has been sent. */
  constructor(timers: Timers, save: () => void) {
    this.#timers = timers;
    this.#save = save;
  }

  /** Whether a save is scheduled for the end of the interval. */
  get isScheduled(): boolean {
    return this.#cancelTimer !== undefined;
  }

  /** Saves now if the interval since the last save has passed, and otherwise schedules a save for when it has. */
  requestSave(): void {
    const delayMs = this.#savedAt + INTERVAL_MS - this.#timers.monotonic();
    if (delayMs <= 0) this.saveNow();
    else this.#cancelTimer ??= this.#timers.startTimer(() => this.saveNow(), delayMs);
  }

  /** Saves immediately, in place of any scheduled save, and starts a new interval. */
  saveNow(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#savedAt = this.#timers.monotonic();
    this.#save();
  }
}
