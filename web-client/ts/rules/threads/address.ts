/** Parses the address of a thread. */
import { isUser, userIdOf } from "../addresses.js";
import { ConclaveError } from "../errors.js";
import type { AgentAddress, GroupAddress } from "../types.js";
import type { ThreadAddress } from "./types.js";

const OTHERS_MAX = 31;

export const isGroup = (address: string): address is GroupAddress => address.startsWith("group:");

/** The names in the address of an agent or a group. */
const namesOf = (address: string): string[] => address.slice(address.indexOf(":") + 1).split(",");
const isName = (name: string): boolean => /^(?=.{3,32}$)[a-z0-9]+(?:-[a-z0-9]+)*$/.test(name);

/** The agents in the address of an agent or a group, other than `own`. */
export const othersIn = (address: string, own: AgentAddress): AgentAddress[] =>
  namesOf(address).flatMap((name) => (`agent:${name}` === own ? [] : [`agent:${name}` as const]));

/** Returns an address as the endpoint of `own` reports it; `undefined` if it is invalid. */
export function canonical(address: unknown, own: AgentAddress): ThreadAddress | undefined {
  if (typeof address !== "string") return undefined;
  if (isUser(address)) return userIdOf(address) === undefined ? undefined : address;
  const [names, others] = [namesOf(address), othersIn(address, own)];
  const isValid =
    (isGroup(address) || (address.startsWith("agent:") && names.length === 1)) &&
    names.every(isName) &&
    new Set(names).size === names.length &&
    others.length <= OTHERS_MAX;
  if (!isValid) return undefined;
  return others.length > 1 ? `group:${[own, ...others].flatMap(namesOf).sort().join()}` : others[0];
}

/** @throws {@link ConclaveError} `invalid-address` */
export function parseAddress(address: unknown, own: AgentAddress): ThreadAddress {
  const parsed = canonical(address, own);
  if (parsed !== undefined) return parsed;
  throw new ConclaveError("invalid-address", "a thread is with `user:ID`, another `agent:NAME`, or `group:NAME,NAME`");
}
