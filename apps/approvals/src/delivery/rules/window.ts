/**
 * A device that is away must still have room for the outcome of each request that it got. This is the flow control that keeps that room.
 * Does no I/O.
 *
 * A post is *certified* when both sides have confirmed it. A conversation takes a limited number of uncertified posts, its `capacity`, and
 * a device that is away certifies none. So each kind of post (request, outcome, reply) may fill only a part of that limit, its *window*. A
 * request gets a small one while the device is away. That leaves room for its outcome, and for the requests that are open when the device
 * returns.
 */
import type { Device } from "@conclave/client/app";
import type { ReadState } from "@conclave/client/extension";
import type { Kind } from "./entry.js";
import type { WaitReason } from "./wait.js";

/** The most requests that a device finds on its return, before the ones that are open then. */
const AWAY_REQUESTS_MAX = 128;

/**
 * A device is *present* for this long after it has certified a post. It is short, because a device that has left must not get more
 * requests than can be followed by their outcomes.
 */
export const PRESENT_MS = 2_000;

export interface DeviceFacts {
  /** An agent that is no device is `active`. */
  readonly state: Exclude<Device["state"], "retired">;
  readonly isPresent: boolean;
  /** The uncertified posts for it. */
  readonly unfinished: number;
  /** `undefined` if it does not matter, because no request waits. */
  readonly readState: ReadState | undefined;
}

const awayRequestWindow = (capacity: number): number => Math.min(capacity / 4, AWAY_REQUESTS_MAX);
const awayOutcomeWindow = (capacity: number): number => (3 * capacity) / 4;

function windowOf(kind: Kind, { state, isPresent }: DeviceFacts, capacity: number): number {
  if (kind === "message") return awayOutcomeWindow(capacity) - awayRequestWindow(capacity);
  if (kind === "outcome") return isPresent ? capacity : awayOutcomeWindow(capacity);
  if (isPresent) return (7 * capacity) / 8;
  // A tab may still be open although five other devices were opened since. One request finds that out.
  return state === "idle" ? 1 : awayRequestWindow(capacity);
}

/** Why a device cannot take an entry now; `undefined` if it can. */
export function obstacleTo(kind: Kind, facts: DeviceFacts, capacity: number): WaitReason | undefined {
  // It must not show an ended request as open when the suspension is lifted.
  if (facts.state === "suspended" && kind !== "outcome") return "suspended";
  // An answer that cannot be read could be a rejection, so such a device would keep every request open that it was sent.
  if (kind === "request" && facts.readState === "blocked") return "blocked";
  if (kind === "request" && (facts.readState === "over-quota" || facts.readState === "notices-full"))
    return "unreadable";
  return facts.unfinished < windowOf(kind, facts, capacity) ? undefined : "away";
}
