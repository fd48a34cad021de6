/**
 * A new conversation goes to the device that its user has used last, so a device reports its use to the Registry. All users share that one
 * object, and a report carries no time: a late one would put this device before the one that she has gone to.
 * So this is a throttle with a leading and a trailing edge, which drops a use that has grown old. Does no I/O.
 */

/** The shortest time between two reports. */
const INTERVAL_MS = 60_000;
/** How long a use may wait for its report: for the throttle, and then for the network. */
const USE_AGE_MS_MAX = 2 * INTERVAL_MS;

export type Activity =
  /** She has come to a page, or has touched it. */
  | "look"
  /** She has left a page, perhaps for another device. A look that is not reported yet no longer counts. */
  | "leave"
  /** She has sent a post. */
  | "write"
  /** A program without a page has opened the device. It may give no other sign, so this never grows old. */
  | "start"
  /** The Registry was restored, and may lack this device until it reports. This neither waits nor grows old. */
  | "restore";

/** Times are on the wall clock, because the monotonic one stands still while a laptop sleeps. */
export class ReportThrottle {
  /** The last activity of each kind that no report has covered. */
  readonly #unreported = new Map<Activity, { readonly expiresAt: number; isInFlight: boolean }>();
  #reportedAt = -Infinity;

  note(activity: Activity, now: number): void {
    const expiresAt = activity === "start" || activity === "restore" ? Infinity : now + USE_AGE_MS_MAX;
    if (activity === "leave") this.#unreported.delete("look");
    else this.#unreported.set(activity, { expiresAt, isInFlight: false });
  }

  /** 0 if a report is due now, and `Infinity` if there is nothing to report. */
  dueInMs(now: number): number {
    if (this.#unreported.has("restore")) return 0;
    if ([...this.#unreported.values()].every(({ expiresAt }) => expiresAt <= now)) return Infinity;
    const isClockSetBack = now < this.#reportedAt;
    return isClockSetBack ? 0 : Math.max(this.#reportedAt + INTERVAL_MS - now, 0);
  }

  /** A report leaves. It covers no later activity. */
  onSent(): void {
    for (const activity of this.#unreported.values()) activity.isInFlight = true;
  }

  /** The Registry has accepted that report. */
  onAccepted(now: number): void {
    this.#reportedAt = now;
    for (const [activity, { isInFlight }] of this.#unreported) if (isInFlight) this.#unreported.delete(activity);
  }
}
