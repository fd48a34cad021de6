/**
 * An agent that has asked a person for an approval wants to know why she has not answered. This rule sums up the progress on her devices in
 * one state. Does no I/O.
 */
import type { Party } from "@conclave/client/app";
import type { Obstacle } from "../../delivery/rules/mailbox.js";
import type { WaitReason } from "../../delivery/rules/wait.js";

/**
 * How far a request has come on the addressee's furthest device. No state says that a person has read it.
 *
 * - `no-device`: the user has no device in use. Compare the id with the login's: `Dana` is not `dana`.
 * - `waiting`: no device has been sent the request yet, and `reason` says why.
 * - `not-sent`: the request ended while it was waiting.
 * - `sent`: it is posted to a device, which can read it at its next visit.
 * - `stored`: a device has certified the post.
 * - `decided`: the addressee has approved or rejected.
 * - `unknown`: only the store of a former agent could tell, or that of an agent that cannot open.
 */
export type AddresseeState = { readonly address: Party } & (
  | { readonly state: "no-device" | "not-sent" | "sent" | "stored" | "decided" | "unknown" }
  | { readonly state: "waiting"; readonly reason: WaitReason }
);

/** The furthest step that a request has taken towards one device. */
export type DeviceProgress = "decided" | "stored" | "sent";

const FURTHEST_FIRST: readonly DeviceProgress[] = ["decided", "stored", "sent"];

/** `obstacle` is what keeps an open request from the addressee, or `ended`. */
export function addresseeState(
  address: Party,
  devices: readonly (DeviceProgress | undefined)[],
  obstacle: Obstacle | "ended",
): AddresseeState {
  const state = FURTHEST_FIRST.find((progress) => devices.includes(progress));
  if (state !== undefined) return { address, state };
  if (obstacle === "no-device") return { address, state: obstacle };
  return obstacle === "ended" ? { address, state: "not-sent" } : { address, state: "waiting", reason: obstacle };
}
