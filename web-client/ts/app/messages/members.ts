/** The members of a thread: their devices, whether this agent talks to them, and the way to send them a signal. */
import type { Endpoint } from "../../endpoint/index.js";
import { isAgent, isUser } from "../../rules/addresses.js";
import type { ThreadName } from "../../rules/content/message.js";
import type { Party } from "../../rules/content/statement.js";
import { KEEP_MS } from "../../rules/delivery/entry.js";
import type { StoredThread } from "../../rules/messages/stored.js";
import type { AgentAddress, Content, UserAddress } from "../../rules/types.js";
import type { Device } from "../../rules/users/device_list.js";
import { Outbox } from "../delivery/outbox.js";
import { Directory, ErasedUser } from "../users/directory.js";
import { isBlocked } from "./blocks.js";

/** The members that are programs, and the stored devices of the others, without this agent. It makes no lookup. */
export async function devicesOf(
  endpoint: Endpoint,
  members: readonly Party[],
  isWanted: (device: Device) => boolean = () => true,
): Promise<AgentAddress[]> {
  const agentsOf = async (member: Party): Promise<AgentAddress[]> =>
    isUser(member)
      ? ((await Directory.of(endpoint).stored(member)) ?? []).filter(isWanted).map(({ agent }) => agent)
      : [member];
  return (await Promise.all(members.map(agentsOf))).flat().filter((agent) => agent !== endpoint.address);
}

/** Refreshes the members' device lists that are older than `maxAgeMs`. After a failure, the stored ones stay. */
export async function lookUpMembers(endpoint: Endpoint, { members }: ThreadName, maxAgeMs: number): Promise<void> {
  const lookUp = (user: UserAddress) =>
    Directory.of(endpoint).devices(user, maxAgeMs).catch(endpoint.log.onFailure("looking up devices", { user }));
  if (endpoint.state.connection.state !== "offline") await Promise.all(members.filter(isUser).map(lookUp));
}

export const isStranger = async (endpoint: Endpoint, agent: AgentAddress): Promise<boolean> =>
  (await endpoint.invitations()).some(({ address }) => address === agent);

/** Whether this agent may send signals in a thread. A signal would make a stranger known, and tell him that somebody is there. */
export async function isAccepted(endpoint: Endpoint, thread: StoredThread): Promise<boolean> {
  if (thread.invitedBy === undefined) return true;
  return !(await isBlocked(endpoint, thread)) && !(await isStranger(endpoint, thread.invitedBy));
}

/** The same for a thread without a message. A member may be a stranger who has sent a plain post, or whose message is not read yet. */
export async function hasNoStranger(endpoint: Endpoint, { members }: ThreadName): Promise<boolean> {
  const unlessErased = (thrown: unknown) => (thrown instanceof ErasedUser ? undefined : Promise.reject(thrown));
  for (const { address } of await endpoint.invitations()) {
    if (!isAgent(address)) continue;
    if (members.includes((await Directory.of(endpoint).userOf(address).catch(unlessErased)) ?? address)) return false;
  }
  return true;
}

/** Gives the outbox a signal for one device, or for the present devices of a member. Each gets one post for each `key`. */
export async function sendSignal(
  endpoint: Endpoint,
  to: Party,
  key: string,
  content: Content,
  payer: Party = endpoint.address,
): Promise<void> {
  if (to === endpoint.address) return;
  const entry = { to, key, payload: { kind: "message", content }, payer } as const;
  await endpoint.part(Outbox).add({ ...entry, audience: "current", until: endpoint.now() + KEEP_MS });
}

/** The device that has posted a signal, and its member. */
export interface Sender {
  readonly device: AgentAddress;
  readonly from: Party;
  /** The hash of the post. */
  readonly post: string;
}
