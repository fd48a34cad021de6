/** A request that has not reached a device must say why. These are the reasons, and which error leads to which. */
import { ConclaveError, type ErrorCode } from "@conclave/client";
import { hasCode } from "@conclave/client/extension";

/**
 * - `pending`: it is about to be posted.
 * - `away`: the device has not answered its earlier posts. It gets more when it is opened.
 * - `unaccepted`: the device is new, and waits for {@link app!acceptDevice acceptDevice}.
 * - `suspended`: the device or its user is suspended.
 * - `blocked`: this agent has blocked it.
 * - `unreadable`: this agent could not read an answer, because the conversation is damaged or its quota is used up.
 * - `budget`: whoever pays for the post has used up today's budget.
 * - `refused`: the post has failed for another reason, which the log names, or the request has gone to 100 devices.
 * - `network`: the deployment or the store has failed, and it is tried again.
 */
export type WaitReason =
  "pending" | "away" | "unaccepted" | "suspended" | "blocked" | "unreadable" | "budget" | "refused" | "network";

/** Why a post or a lookup must wait after it has thrown. */
export function failureReason(thrown: unknown): WaitReason {
  if (!(thrown instanceof ConclaveError)) return "network";
  if (thrown.retryable) return thrown.code === "certification-unavailable" ? "away" : "network";
  if (thrown.code === "blocked") return "blocked";
  if (thrown.code === "corrupt") return "unreadable";
  return thrown.code === "closed" ? "network" : "refused";
}

/** Whether a message is given up after this error. After any other it waits, because the app or the operator can mend it. */
export const refusesMessage = (thrown: unknown): thrown is ConclaveError =>
  hasCode(thrown, ...REFUSALS) && !thrown.retryable;

const REFUSALS: readonly ErrorCode[] = [
  "invalid-address",
  "unknown-agent",
  "blocked",
  "forgotten",
  "device-retired",
  "content-invalid",
  "certification-unavailable",
];

/** Completes the sentence "… cannot be sent new requests, because". */
export const WAIT_TEXTS: Readonly<Record<WaitReason | "no-device", string>> = {
  "no-device": "this user has no device: compare the id with the login's",
  pending: "they are about to be posted",
  away: "no device has answered the earlier ones. They wait until one is opened",
  unaccepted: "the device is new: call `acceptDevice`",
  suspended: "of a suspension",
  blocked: "this agent has blocked it",
  unreadable: "its conversation is damaged, or its quota is used up",
  budget: "the budget for today is used up",
  refused: "the posts are refused: see the log",
  network: "the deployment or the store fails",
};
