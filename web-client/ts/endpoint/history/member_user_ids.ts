/**
 * Resolves the user ids of a conversation's devices for the header of an export. A device's agent card (the Registry's
 * signed record of the device) contains only the hash of its user's id, so each id is looked up and then checked
 * against that hash.
 */
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { AgentAddress, UserAddress } from "../../rules/types.js";
import { abortable } from "../../rules/util/abort.js";
import type { Member } from "../../rules/evidence/history_lines.js";
import { isDevice, isDeviceOf, deviceUserCacheKey } from "../../rules/users/principal.js";
import { parseUserId } from "../../rules/addresses.js";

const LOOKUP_WAIT_MS = 10_000;

/** The agent that is creating the export. */
export interface ExportingAgent {
  readonly address: AgentAddress;
  readonly user: UserAddress | undefined;
  readonly values: { get(key: string): Promise<unknown> };
}

/**
 * Returns the user id of each device among `members`. `missing` has a human-readable message for each device whose user
 * could not be found.
 */
export async function resolveUserIds(
  client: EndpointClient,
  members: Iterable<Member>,
  own: ExportingAgent,
  signal: AbortSignal | undefined,
): Promise<{ users: Map<AgentAddress, string>; missing: string[] }> {
  const find = async (member: Member): Promise<string | undefined> => {
    for (const user of [own.user, await own.values.get(deviceUserCacheKey(member.agent))]) {
      const userId = parseUserId(user);
      if (userId !== undefined && (await isDeviceOf(member, userId))) return userId;
    }
    const userId = await client
      .call("userId", [member.agent], AbortSignal.timeout(LOOKUP_WAIT_MS))
      .catch(client.log.failureHandler("looking up a user", { device: member.agent }));
    return userId !== undefined && (await isDeviceOf(member, userId)) ? userId : undefined;
  };
  const devices = [...members].filter(isDevice);
  const found = await abortable(Promise.all(devices.map(find)), signal);
  const users = new Map<AgentAddress, string>();
  const missing: string[] = [];
  for (const [index, { agent }] of devices.entries()) {
    const userId = found[index];
    if (userId === undefined) missing.push(`The Registry did not identify the user of ${agent}.`);
    else users.set(agent, userId);
  }
  return { users, missing };
}
