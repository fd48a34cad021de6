/**
 * Parses the address of a thread. Does no I/O.
 *
 * `thread:ID` contains the members and the subject, as `group:` contains its members. So `thread` needs neither the store nor Web
 * Crypto, which are asynchronous, and a new device can open a link to a thread that it has never heard of.
 */
import { isAgentName, isUser, userIdOf } from "../addresses.js";
import { canonicalBytes } from "../content/canonical.js";
import { isThreadName, MEMBERS_MAX, SUBJECT_BYTES_MAX, type ThreadName } from "../content/message.js";
import { isObject } from "../content/schema.js";
import { ConclaveError } from "../errors.js";
import type { AgentAddress, GroupAddress, UserAddress } from "../types.js";
import { fromBase64url, toBase64url } from "../util/base64url.js";
import type { Party, ThreadAddress } from "./types.js";

const OTHERS_MAX = 31;

export const isGroup = (address: string): address is GroupAddress => address.startsWith("group:");

/** The names in the address of an agent or a group. */
const namesOf = (address: string): string[] => address.slice(address.indexOf(":") + 1).split(",");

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
    names.every(isAgentName) &&
    new Set(names).size === names.length &&
    others.length <= OTHERS_MAX;
  if (!isValid) return undefined;
  return others.length > 1 ? `group:${[own, ...others].flatMap(namesOf).sort().join()}` : others[0];
}

/** The address under which a member sees a thread. */
export function addressOf({ members, subject }: ThreadName, own: Party): ThreadAddress {
  const [other, ...more] = members.filter((member) => member !== own);
  if (other !== undefined && more.length === 0 && subject === null) return other;
  return `thread:${toBase64url(canonicalBytes({ members, subject }))}`;
}

function decoded(address: string): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(fromBase64url(address.slice("thread:".length))));
  } catch {
    // Expected: a parser's error for an id that `addressOf` has not made.
    return undefined;
  }
}

/** The name of the thread at an address. Returns `undefined` for a plain conversation, such as a group or two programs. */
export function nameOf(address: string, own: Party): ThreadName | undefined {
  const name = address.startsWith("thread:") ? decoded(address) : { members: [own, address].sort(), subject: null };
  return isThreadName(name) && name.members.includes(own) ? name : undefined;
}

/** @throws {@link ConclaveError} `invalid-address` */
export function parseAddress(target: unknown, agent: AgentAddress, user: UserAddress | undefined): ThreadAddress {
  const own = user ?? agent;
  const address = isObject(target) ? addressOfTarget(target, own) : target;
  const name = typeof address === "string" ? nameOf(address, own) : undefined;
  const parsed = name ? addressOf(name, own) : address === own ? undefined : canonical(address, agent);
  if (parsed !== undefined) return parsed;
  const forms = "another `user:ID` or `agent:NAME`, `group:NAME,NAME`, or a `thread:ID` that you are a member of";
  throw new ConclaveError("invalid-address", `a thread's address is ${forms}`);
}

function addressOfTarget({ with: others, subject = null, ...unknown }: Record<string, unknown>, own: Party): unknown {
  const members = [...new Set([own, ...(Array.isArray(others) ? others : [])])].sort();
  const name = { members, subject, ...unknown };
  if (isThreadName(name)) return addressOf(name, own);
  const other = members.find((member) => member !== own);
  // Two programs without a subject have their plain conversation.
  if (members.length === 2 && isThreadName({ ...name, subject: "any" }) && subject === null) return other;
  const form = `\`with\`, a list of 1 to ${MEMBERS_MAX - 1} others as \`user:ID\` or \`agent:NAME\`, and a \`subject\` of 1 to ${SUBJECT_BYTES_MAX} bytes or none`;
  throw new ConclaveError("invalid-address", `a thread has ${form}`);
}
