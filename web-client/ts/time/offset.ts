/**
 * A device's clock can be wrong, so the client measures how far the deployment's clock is from it. That offset holds only until somebody
 * sets the local clock. This keeps the offset, and notices such a jump by comparing the local clock with the monotonic one.
 */

/** The deployment reports whole seconds, and late. So a smaller difference does not show that a clock is wrong, or has jumped. */
export const TOLERANCE_MS = 5_000;

/** The local time at which the monotonic clock began. It changes when the clock is set, and on most systems when they sleep. */
const originMs = (): number => Date.now() - performance.now();

/** The deployment's time minus the local time. */
export class ClockOffset {
  #ms: number | undefined;
  #originMs = originMs();
  #hasJumped = false;
  readonly #onJump: (() => void) | undefined;

  /** `onJump` is called once for each jump, by the call that notices it. It should measure again. */
  constructor(onJump?: () => void) {
    this.#onJump = onJump;
  }

  /** Returns the offset in milliseconds, or `undefined` before the first measurement. After a jump it is an estimate. */
  get(): number | undefined {
    const jumpMs = Math.round(originMs() - this.#originMs);
    if (Math.abs(jumpMs) >= TOLERANCE_MS) {
      this.#originMs += jumpMs;
      // A jump forward looks like a sleep, which changes no offset. It counts as a setting only if it makes the clock right.
      if (this.#ms !== undefined && (jumpMs < 0 || Math.abs(this.#ms - jumpMs) < TOLERANCE_MS)) this.#ms -= jumpMs;
      this.#hasJumped = true;
      this.#onJump?.();
    }
    return this.#ms;
  }

  /** Whether the clock has jumped since the last measurement. */
  isEstimate(): boolean {
    this.get();
    return this.#hasJumped;
  }

  /** Begins a measurement. The returned function takes its result, unless the clock has jumped or the device has slept in between. */
  measure(): (ms: number | undefined) => void {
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
