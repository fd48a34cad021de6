/**
 * A card never expires, so a stolen key still makes valid signatures after its device is retired. So the Registry's timestamp also signs the
 * state of each signer. This file reads those states.
 *
 * The holder of a stolen key chooses which agents he names to the Registry. So a signer counts only if the timestamp says that it is active.
 */
import { isObject } from "../content/json.js";
import type { AgentAddress } from "../types.js";
import type { Member, TimestampLine } from "./certified.js";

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

/** Whether a value is a real time in the Registry's form, which has whole seconds. */
const isRegistryTime = (value: unknown): value is string =>
  typeof value === "string" && new Date(value).toJSON() === value.replace(/Z$/, ".000Z");

/** A file can bring its own Registry's key, so a signed state can be anything. */
function parseState(signed: unknown): Omit<SignerState, "agent"> {
  const { state, since } = isObject(signed) ? signed : {};
  if (state === "retired" && isRegistryTime(since)) return { state, since };
  const isValid = (state === "active" || state === "suspended" || state === "unknown") && since === null;
  return { state: isValid ? state : "unstated", since: undefined };
}

/** Returns the state of each signer in a verified timestamp, and none without a timestamp. */
export function signerStates(signers: Iterable<Member>, timestamp: TimestampLine | undefined): SignerState[] {
  if (timestamp === undefined) return [];
  const states = isObject(timestamp.states) ? timestamp.states : {};
  return Array.from(signers, ({ agent, agentId }) => ({ agent, ...parseState(states[agentId]) }));
}
