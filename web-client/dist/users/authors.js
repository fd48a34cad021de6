import { UserError } from "../errors.js";
import { toBase64url } from "../util/base64url.js";
/** The note that has the position of an author's last post that was seen to count. A group's address is too long for a key. */
async function countedKey(conversation, author) {
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(conversation));
  return `users/counted/${author}/${toBase64url(new Uint8Array(hash, 0, 16))}`;
}
/** Goes by the order of the history. A post's time is its author's word, and a thief would date it back. */
export async function checkPost(directory, notes, conversation, { author, position }, maxAgeMs) {
  const key = await countedKey(conversation, author);
  if (position !== undefined && position <= ((await notes.get(key)) ?? -1)) return "ok";
  try {
    const user = await directory.userOf(author);
    if (user === undefined) return "ok";
    const { devices, isFresh } = await directory.devices(user, maxAgeMs, author);
    const device = devices.find(({ agent }) => agent === author);
    if (device?.state === "retired") return "retired";
    if (device?.isAccepted !== true) return "unaccepted";
    if (isFresh && position !== undefined) await notes.update(key, (last = -1) => Math.max(last, position));
    return "ok";
  } catch (thrown) {
    if (!(thrown instanceof UserError) || maxAgeMs === 0) throw thrown;
    // Nothing is known about this device, and nothing is stored: the next call asks again.
    return directory.asks ? "unaccepted" : "ok";
  }
}
