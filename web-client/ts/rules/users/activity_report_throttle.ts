/**
 * Throttles a device's reports to the Registry that it is in use. New conversations go to a user's most recently used
 * device, so devices must report activity, but all users share a single Registry object. Reports carry no timestamp, so
 * a late one would rank this device above the one that the user has since moved to. The throttle therefore fires on
 * both the leading and the trailing edge, and drops activity that has become stale. Does no I/O.
 */

/** The minimum interval between two reports. */
const INTERVAL_MS = 60_000;
/**
 * How long an activity may wait to be reported, first for the throttle and then for the network, before it is dropped
 * as stale.
 */
const USE_AGE_MS_MAX = 2 * INTERVAL_MS;

export type UserActivityKind =
  /** The user has switched to a page or interacted with it. */
  | "look"
  /**
   * The user has left a page, perhaps for another device. Cancels any page interaction (`look`) that has not been
   * reported to the Registry yet.
   */
  | "leave"
  /** The user has sent a post. */
  | "write"
  /** A program without a page has opened the device. This may be its only sign of activity, so it never expires. */
  | "start"
  /**
   * The Registry has been restored from a backup, and may not know this device until it reports. Bypasses the throttle
   * and never expires.
   */
  | "restore";

/**
 * Decides when a device reports to the Registry that it is in use. Times are wall-clock times, because the monotonic
 * clock stops while a laptop sleeps.
 */
export class ActivityReportThrottle {
  /** The latest activity of each kind that has not been reported yet. */
  readonly #unreported = new Map<UserActivityKind, { readonly expiresAt: number; isInFlight: boolean }>();
  #reportedAt = -Infinity;

  recordActivity(activity: UserActivityKind, now: number): void {
    const expiresAt = activity === "start" || activity === "restore" ? Infinity : now + USE_AGE_MS_MAX;
    if (activity === "leave") this.#unreported.delete("look");
    else this.#unreported.set(activity, { expiresAt, isInFlight: false });
  }

  /** Returns the time until the next report is due: 0 if it is due now, or `Infinity` if there is nothing to report. */
  dueInMs(now: number): number {
    if (this.#unreported.has("restore")) return 0;
    if ([...this.#unreported.values()].every(({ expiresAt }) => expiresAt <= now)) return Infinity;
    const isClockSetBack = now < this.#reportedAt;
    return isClockSetBack ? 0 : Math.max(this.#reportedAt + INTERVAL_MS - now, 0);
  }

  /** Records that a report has been sent. The report covers only the activity noted so far. */
  onSent(): void {
    for (const activity of this.#unreported.values()) activity.isInFlight = true;
  }

  /** Records that the Registry has accepted the report in flight, and clears the activity that it covered. */
  onAccepted(now: number): void {
    this.#reportedAt = now;
    for (const [activity, { isInFlight }] of this.#unreported) if (isInFlight) this.#unreported.delete(activity);
  }
}
