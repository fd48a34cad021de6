/**
 * Decides when an open view polls the Registry. Polling is necessary because no event reports that another member has
 * retired a device, has moved to a new one or is no longer suspended. The polls back off exponentially and are
 * independent of incoming posts: if every reader looked up every member for each post, the number of lookups would be
 * quadratic in the size of the group. Does no I/O.
 */
import { LIST_AGE_MS_MAX } from "../../rules/users/device_list.js";
import { DAY_MS, HOUR_MS } from "../../rules/util/time.js";

/**
 * What the conversation's uncertified posts are waiting for. `first-post` and `post` both mean that a polled member is
 * awaited, for the conversation's first post or for a later one.
 */
export type DeviceWaitKind = "none" | "first-post" | "post";

/**
 * The backoff for each kind of wait. The pause between polls is `ratio` times the time since the view opened or the
 * wait started, capped at `pauseMsMax`.
 */
const BACKOFF = {
  none: { ratio: 1, pauseMsMax: DAY_MS },
  "first-post": { ratio: 0.25, pauseMsMax: HOUR_MS },
  post: { ratio: 1, pauseMsMax: HOUR_MS },
} as const satisfies Record<DeviceWaitKind, unknown>;

/**
 * The schedule on which one view polls the Registry, starting when the view opens. All times are milliseconds on a
 * monotonic clock.
 */
export class LookupSchedule {
  readonly #openedAt: number;
  /** When the members were last looked up, or would have been if the endpoint had been online. */
  #polledAt: number;
  #waitingSince: number | undefined;
  /** When the pause before the next poll ends, as computed by the last call to `scheduleNext`. */
  #pauseEndsAt = Infinity;
  #isDue = false;

  constructor(openedAt: number) {
    this.#openedAt = openedAt;
    this.#polledAt = openedAt;
  }

  /**
   * Whether a poll is due. Stays `true` until `recordLookup` is called, so a poll that falls due while the endpoint is
   * offline is not lost.
   */
  get isDue(): boolean {
    return this.#isDue;
  }

  /**
   * Marks a poll as due if the current pause has ended. The next pause starts immediately, even if the poll itself is
   * delayed.
   */
  markDueIfElapsed(now: number): void {
    if (now < this.#pauseEndsAt) return;
    this.#restart(now);
    this.#isDue = true;
  }

  /** Marks a poll as due without waiting for the current pause to end. */
  markDue(): void {
    this.#isDue = true;
  }

  /** Records that all members have been looked up, whether by a poll or for another reason, and restarts the pause. */
  recordLookup(now: number): void {
    this.#restart(now);
    this.#isDue = false;
  }

  /** Schedules the next poll and returns the delay until then. Calling it again does not postpone that poll. */
  scheduleNext(wait: DeviceWaitKind, now: number): number {
    this.#waitingSince = wait === "none" ? undefined : (this.#waitingSince ?? now);
    const backoffStart = this.#waitingSince ?? this.#openedAt;
    const pauseStart = Math.max(this.#polledAt, backoffStart);
    const { ratio, pauseMsMax } = BACKOFF[wait];
    const pauseMs = Math.max((pauseStart - backoffStart) * ratio, LIST_AGE_MS_MAX);
    this.#pauseEndsAt = pauseStart + Math.min(pauseMs, pauseMsMax);
    return Math.max(this.#pauseEndsAt - now, 0);
  }

  #restart(now: number): void {
    this.#polledAt = now;
    this.#pauseEndsAt = Infinity;
  }
}
