import { abortable } from "../util/abort.js";
import { notesOf } from "./notes.js";
import { isDevice, isDeviceOf, userIdOf, userKey } from "./principal.js";
const LOOKUP_WAIT_MS = 10_000;
/** Returns the ids, each once, and a sentence for each device whose user could not be found. */
export async function usersOf(client, members, own, signal) {
  const find = async (member) => {
    for (const user of [own, await notesOf(client).get(userKey(member.agent))]) {
      const userId = userIdOf(user);
      if (userId !== undefined && (await isDeviceOf(member, userId))) return userId;
    }
    const userId = await client.request("userId", [member.agent], AbortSignal.timeout(LOOKUP_WAIT_MS)).catch(() => "");
    return (await isDeviceOf(member, userId)) ? userId : undefined;
  };
  const devices = [...members].filter(isDevice);
  const found = await abortable(Promise.all(devices.map(find)), signal);
  return {
    users: [...new Set(found.filter((userId) => userId !== undefined))],
    missing: devices.flatMap(({ agent }, index) =>
      found[index] ? [] : `The Registry did not name the user of ${agent}.`,
    ),
  };
}
