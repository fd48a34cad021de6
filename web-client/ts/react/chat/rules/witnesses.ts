/**
 * Decides which members a chat treats as *witnesses*, the agents that an app adds to sign and store every post, and
 * when a wait must be attributed to them. The chat otherwise names only the people. Does no I/O.
 */
import { agentsInAddress } from "../../../conversations/rules/address.js";
import { looksLikeDevice } from "../../../rules/addresses.js";
import type { Address, AgentAddress, Party } from "../../../rules/types.js";

/**
 * Returns the other members at `address` that the app has `listed` as witnesses. A device is never one, so that no
 * person can be left out. It is recognised by its name, because its user is unknown until the Registry responds.
 */
export function findWitnesses(
  listed: unknown,
  address: Address | null | undefined,
  own: AgentAddress | undefined,
): AgentAddress[] {
  if (!Array.isArray(listed) || typeof address !== "string") return [];
  return agentsInAddress(address).filter((agent) => listed.includes(agent) && agent !== own && !looksLikeDevice(agent));
}

export const withoutWitnesses = (parties: readonly Party[], witnesses: readonly Party[]): Party[] =>
  parties.filter((party) => !witnesses.includes(party));

/**
 * Returns the `awaited` members to attribute a wait to, if `needed` of them must respond. These are the people, unless
 * they cannot end the wait and the witnesses can. Naming a person would then blame them for an outage.
 */
export function membersCausingWait(awaited: readonly Party[], witnesses: readonly Party[], needed: number): Party[] {
  const people = withoutWitnesses(awaited, witnesses);
  const awaitedWitnesses = awaited.filter((party) => witnesses.includes(party));
  return people.length < needed && needed <= awaitedWitnesses.length ? awaitedWitnesses : people;
}
