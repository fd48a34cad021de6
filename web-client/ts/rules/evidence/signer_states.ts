/**
 * Reads the signer states in an export's timestamp. An agent card never expires, so a stolen key still produces valid
 * signatures after its device is retired. The Registry's timestamp therefore also signs the state of each signer.
 *
 * Whoever holds a stolen key can choose which agents to list in the timestamp request, so a signer counts only if the
 * timestamp explicitly reports it as active.
 */
import { isObject } from "../content/json.js";
import type { AgentAddress } from "../types.js";
import type { Member, TimestampLine } from "./history_lines.js";

/** A signer's state according to the Registry at the time when it timestamped an export. */
export interface SignerState {
  readonly agent: AgentAddress;
  /**
   * The signer's state. Unless it is `active`, only a checkpoint proves that a signature was made while the agent was
   * in use. No state proves fraud, because an honest user can sign a post and then retire the device.
   *
   * - `retired`: the device had been retired, possibly as lost, or its user had been erased.
   * - `suspended`: the operator had suspended the agent or its user.
   * - `unknown`: the Registry did not list the agent, because its name was suspended or it was lost in a restore.
   * - `unstated`: the timestamp does not mention the agent.
   */
  readonly state: "active" | "retired" | "suspended" | "unknown" | "unstated";
  /** When the device was retired, as an RFC 3339 timestamp in UTC, or `undefined` in any other state. */
  readonly since: string | undefined;
}

/** Returns whether a value is a valid timestamp in the Registry's format: RFC 3339 in UTC, with whole seconds. */
const isRegistryTime = (value: unknown): value is string =>
  typeof value === "string" && new Date(value).toJSON() === value.replace(/Z$/, ".000Z");

/**
 * Parses one signer's state, treating anything malformed as `unstated`. A file can supply its own Registry key, so even
 * a validly signed state can contain anything.
 */
function parseState(signed: unknown): Omit<SignerState, "agent"> {
  const { state, since } = isObject(signed) ? signed : {};
  if (state === "retired" && isRegistryTime(since)) return { state, since };
  const isValid = (state === "active" || state === "suspended" || state === "unknown") && since === null;
  return { state: isValid ? state : "unstated", since: undefined };
}

/** Returns the state of each signer according to a verified timestamp, or an empty list if there is no timestamp. */
export function signerStates(signers: Iterable<Member>, timestamp: TimestampLine | undefined): SignerState[] {
  if (timestamp === undefined) return [];
  const states = isObject(timestamp.states) ? timestamp.states : {};
  return Array.from(signers, ({ agent, agentId }) => ({ agent, ...parseState(states[agentId]) }));
}
