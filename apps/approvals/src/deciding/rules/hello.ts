/**
 * An *asker*, an agent that requests approvals, may skip a device that is not *active*: one of the five that its user has opened last,
 * within 30 days. So a device that may have dropped out announces itself with a `hello`, and this rule decides when. Other visits post
 * none, because a hello wakes the asker. Does no I/O.
 */
import { backoffMs, DAY_MS, HOUR_MS, type ListedDevice } from "@conclave/client/extension";

/** `ACTIVE_DEVICES_MAX` and `ACTIVE_MS` of the Registry. */
const ACTIVE = { devices: 5, ms: 30 * DAY_MS };

/**
 * `openedAt` is when the device was opened this time, and `greetedAt` when it was opened for its last hello. `devices` are those of its
 * user. All times are the Registry's.
 */
export function needsHello(openedAt: number, greetedAt: number | undefined, devices: readonly ListedDevice[]): boolean {
  if (greetedAt === undefined || Math.abs(openedAt - greetedAt) >= ACTIVE.ms) return true;
  // A device that is retired now may have taken a slot before.
  const since = devices.filter((other) => greetedAt < (other.openedAt ?? 0) && (other.openedAt ?? 0) < openedAt);
  return since.length >= ACTIVE.devices;
}

/** The exponential backoff while a daily report is overdue. */
const OVERDUE_MS = { first: 2_000, longest: HOUR_MS };

/**
 * An open device reports to the Registry once a day. Returns when to look for the next report. The last one is `ageMs` old, and this is
 * look number `looks`.
 */
export function nextLook(ageMs: number, looks: number): { delayMs: number; isOverdue: boolean } {
  const isOverdue = ageMs >= DAY_MS;
  return { isOverdue, delayMs: isOverdue ? backoffMs(OVERDUE_MS, looks) : DAY_MS - ageMs + OVERDUE_MS.first };
}
