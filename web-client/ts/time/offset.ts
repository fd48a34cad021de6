/**
 * Tracks the offset between the deployment's clock and the device's, which may be wrong. A measured offset is valid
 * only until the local clock is changed, so this detects such jumps by comparing the local clock with the monotonic
 * one.
 */

/**
 * The smallest time difference that indicates a wrong clock or a clock jump. Anything less is noise, because the
 * deployment reports its time in whole seconds and with some latency.
 */
export const TOLERANCE_MS = 5_000;

/**
 * Returns the local time at which the monotonic clock started. It shifts when the system clock is changed and, on most
 * systems, after sleep.
 */
const monotonicOriginMs = (): number => Date.now() - performance.now();

/** Tracks the deployment's time minus the local time. */
export class ClockOffset {
  #ms: number | undefined;
  #originMs = monotonicOriginMs();
  #hasJumped = false;
  readonly #onJump: (() => void) | undefined;

  /**
   * Creates an offset that has not been measured yet. `onJump` is called once per jump of the local clock, by whichever
   * call detects it, and should start a new measurement.
   */
  constructor(onJump?: () => void) {
    this.#onJump = onJump;
  }

  /**
   * Returns the offset in milliseconds, or `undefined` before the first measurement. After a jump of the local clock,
   * it is only an estimate until it is measured again.
   */
  get(): number | undefined {
    const jumpMs = Math.round(monotonicOriginMs() - this.#originMs);
    if (Math.abs(jumpMs) >= TOLERANCE_MS) {
      this.#originMs += jumpMs;
      // A forward jump is indistinguishable from sleep, which does not affect the offset, so treat it as a clock change
      // only if it makes the local clock correct.
      if (this.#ms !== undefined && (jumpMs < 0 || Math.abs(this.#ms - jumpMs) < TOLERANCE_MS)) this.#ms -= jumpMs;
      this.#hasJumped = true;
      this.#onJump?.();
    }
    return this.#ms;
  }

  /** Returns whether the offset is only an estimate, because the local clock has jumped since the last measurement. */
  isEstimate(): boolean {
    this.get();
    return this.#hasJumped;
  }

  /**
   * Starts a measurement, and returns a function that records its result. The result is discarded if the clock jumped
   * or the device slept in the meantime.
   */
  startMeasurement(): (ms: number | undefined) => void {
    this.get();
    const before = this.#originMs;
    return (ms) => {
      this.get();
      if (this.#originMs !== before || ms === undefined) return;
      this.#ms = ms;
      this.#hasJumped = false;
    };
  }
}
