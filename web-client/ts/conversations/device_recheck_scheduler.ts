/**
 * Makes views recheck a device's posts, with exponential backoff, until the Registry responds. Until then, posts are
 * checked against a stale device list, so a retired device's post may look valid. The retries stop by themselves once
 * no view shows the device, because no further failure is then reported.
 */
import type { AgentAddress } from "../rules/types.js";
import { backoffMs } from "../rules/util/time.js";
import type { Clock } from "../time/clock.js";

/**
 * The backoff between rechecks. The first delay exceeds the directory's cooldown, during which it would not query the
 * Registry again.
 */
const RETRY_MS = { first: 15_000, longest: 300_000 };

export class DeviceRecheckScheduler {
  readonly #clock: Clock;
  readonly #recheck: (device: AgentAddress) => void;
  /** The number of consecutive provisional checks (those made without a Registry response) for each device. */
  readonly #failures = new Map<AgentAddress, number>();
  /** The function that cancels each device's pending retry. */
  readonly #timers = new Map<AgentAddress, () => void>();
  #isClosed = false;

  constructor(clock: Clock, recheck: (device: AgentAddress) => void) {
    this.#clock = clock;
    this.#recheck = recheck;
  }

  /**
   * Records the result of checking one of a device's posts, and schedules a retry if it was provisional. A final result
   * does not cancel a pending retry, because it may be for another post.
   */
  recordResult(device: AgentAddress, { isProvisional }: { readonly isProvisional: boolean }): void {
    if (!isProvisional) this.#failures.delete(device);
    if (!isProvisional || this.#isClosed || this.#timers.has(device)) return;
    const failures = (this.#failures.get(device) ?? 0) + 1;
    this.#failures.set(device, failures);
    const retry = (): void => {
      this.#timers.delete(device);
      this.#recheck(device);
    };
    this.#timers.set(device, this.#clock.startTimer(retry, backoffMs(RETRY_MS, failures)));
  }

  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#timers.values()) cancel();
  }
}
