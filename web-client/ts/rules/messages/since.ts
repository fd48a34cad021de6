/**
 * Decides from which time on a device has had the messages that its own user wrote on other devices. Before that time, it knows a
 * thread only by the word of others, who could leave out its user's "I cancel". Does no I/O.
 */
import { ACTIVE, needsHello } from "../approvals/hello.js";
import type { AgentAddress } from "../types.js";
import { LIST_AGE_MS_MAX, type Listed } from "../users/device_list.js";
import { DAY_MS } from "../util/time.js";

/** The backend's default retention. After a longer absence, a device may not find what was posted while it was still active. */
const NOTICES_MS = 90 * DAY_MS;

export interface Presence {
  readonly since: number;
  /** The device's last report to the Registry that this record knows. */
  readonly openedAt: number;
}

/** Returns the record after a report. `devices` are the user's, oldest first. All times are the Registry's. */
export function withReport(
  stored: Presence | undefined,
  own: AgentAddress,
  devices: readonly Listed[],
  now: number,
): Presence {
  const { registeredAt = now, openedAt = now } = devices.find(({ agent }) => agent === own) ?? {};
  const others = devices.filter(({ agent }) => agent !== own);
  const isFirst = others.length < devices.length && others.every((other) => other.registeredAt > registeredAt);
  // Another device may still send by a list that lacks this one.
  const before = stored ?? { since: isFirst ? 0 : registeredAt + LIST_AGE_MS_MAX, openedAt: registeredAt };
  const rivals = others.filter((other) => (other.openedAt ?? now) > before.openedAt);
  const hasGotPosts = rivals.length < ACTIVE.devices && openedAt < before.openedAt + NOTICES_MS;
  const mayBeIdleFrom = before.openedAt + (hasGotPosts ? ACTIVE.ms : 0);
  // An open device reports once a day. A device has missed nothing if its user has used no other while it was idle.
  const wasUsed = (other: Listed) => (other.retiredAt ?? (other.openedAt ?? now) + DAY_MS) > mayBeIdleFrom;
  const hasMissed = needsHello(openedAt, before.openedAt, devices) && others.some(wasUsed);
  return { since: hasMissed ? openedAt + LIST_AGE_MS_MAX : before.since, openedAt };
}
