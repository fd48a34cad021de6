/**
 * A card never expires, so a stolen key still makes valid signatures after its device is retired. So the Registry's timestamp also signs the
 * state of each signer. This file has the one rule that reads those states, for exports and for receipts. Start at `signerStates`.
 *
 * The holder of a stolen key chooses which agents he names to the Registry. So a signer counts only if the timestamp says that it is active.
 */
import { type Form, has } from "./fields.js";
import { isObject } from "./json.js";
import { isIsoTime } from "./statement.js";
import type { AgentAddress } from "../types.js";

/** What the Registry said about a signer when it dated a file. */
export interface SignerState {
  readonly agent: AgentAddress;
  /**
   * Only `active` proves that the signatures were made while the agent was in use. The others prove no fraud: an honest user can sign, and
   * then sign out.
   *
   * - `retired`: a device that was signed out, or was retired as lost, or whose user was erased.
   * - `suspended`: the operator had suspended the agent or its user.
   * - `unknown`: the Registry did not list the agent. Its name was suspended, or a restore had lost it.
   * - `unstated`: the timestamp does not name the agent.
   */
  readonly state: "active" | "retired" | "suspended" | "unknown" | "unstated";
  /** When the device was retired: RFC 3339, in UTC. `undefined` in any other state. */
  readonly since: string | undefined;
}

/** The states in a timestamp, by agent id. */
export type SignedStates = Readonly<
  Record<string, { readonly since: string | null; readonly state: Exclude<SignerState["state"], "unstated"> }>
>;

/**
 * No Registry signed states before this time, so a file with an earlier date keeps its verdict. A later timestamp without states must not
 * count, because anybody can still ask for one.
 */
const STATES_SINCE = "2026-12-31T00:00:00Z";

/** Whether a value is a time of the Registry, which has whole seconds. */
export const isRegistryTime = (value: unknown): value is string =>
  typeof value === "string" && isIsoTime(value.replace(/Z$/, ".000Z"));

const SIGNED_STATE: Form = {
  state: (value) => ["active", "retired", "suspended", "unknown"].some((state) => state === value),
  since: (value, { state }) => (state === "retired" ? isRegistryTime(value) : value === null),
};

/** Whether a value has the form of the states in a timestamp. */
export const isSignedStates = (value: unknown): value is SignedStates =>
  isObject(value) && Object.values(value).every(has(SIGNED_STATE));

/** Returns the state of each signer in a verified timestamp. Returns none without a timestamp, or for one from before there were states. */
export function signerStates(
  signers: Iterable<{ readonly agent: AgentAddress; readonly agentId: string }>,
  timestamp: { readonly time: string; readonly states?: unknown } | undefined,
): SignerState[] {
  if (timestamp === undefined || (timestamp.states === undefined && timestamp.time < STATES_SINCE)) return [];
  const states = isSignedStates(timestamp.states) ? timestamp.states : {};
  return Array.from(signers, ({ agent, agentId }) => ({
    agent,
    state: states[agentId]?.state ?? "unstated",
    since: states[agentId]?.since ?? undefined,
  }));
}
