/**
 * The public function `judgePost`: the authorization check for a received post. It finds the author's user, and whether that device
 * is retired, suspended or not accepted yet. `rules/users/judgement.ts` decides from these facts.
 *
 * A stored high-water mark for each author and conversation keeps posts valid that were checked before their device was retired.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { looksLikeDevice } from "../../rules/addresses.js";
import type { Address, AgentAddress } from "../../rules/types.js";
import { type Author, checkOf, judge, type JudgedPost, type Judgement } from "../../rules/users/judgement.js";
import { abortable } from "../../rules/util/abort.js";
import { toBase64url } from "../../rules/util/base64url.js";
import { checkAgent, type LookupOptions, maxAgeOf } from "./devices.js";
import { Directory, ErasedUser, isLookupFailure } from "./directory.js";

/**
 * Tells what a post is, who it is from, and whether its device counts. `serve`, views, approvals and notifications call it
 * for you. Call it yourself before you act on a post from `messages()`, `inbox()` or `history()`. `conversation` is the address that
 * the endpoint reports.
 *
 * A post with a `position` that was once `ok` after a lookup stays so, as do its author's earlier posts. If the Registry does not
 * answer, the result follows what is stored, and may change later.
 *
 * In a loop over `messages()`, acknowledge the posts of the kinds `approval` and `signal`, and do nothing else with them.
 *
 * @example
 * ```ts
 * const { kind, from, device } = await judgePost(endpoint, message.address, message);
 * if (kind === "message" && device === "ok") console.log(from, contentText(message.content));
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} if the store fails, and with `maxAgeMs: 0` if the Registry does not answer. Or the
 * signal's reason.
 */
export async function judgePost(
  endpoint: Endpoint,
  conversation: Address,
  post: JudgedPost,
  options: LookupOptions = {},
): Promise<Judgement> {
  const maxAgeMs = maxAgeOf(options);
  checkAgent(post?.author);
  const author = await abortable(authorOf(endpoint, conversation, post, maxAgeMs), options.signal);
  return judge(post, author);
}

/** Looks the author up. The high-water mark is a position in the history, because a thief could backdate a post's time. */
async function authorOf(
  endpoint: Endpoint,
  conversation: Address,
  { author: agent, position }: JudgedPost,
  maxAgeMs: number,
): Promise<Author> {
  if (agent === endpoint.address) return { kind: "cleared", user: endpoint.user };
  if (!looksLikeDevice(agent)) return { kind: "program" };
  const directory = Directory.of(endpoint);
  const { values } = endpoint;
  const key = await countedKey(conversation, agent);
  try {
    const user = await directory.userOf(agent);
    if (user === undefined) return { kind: "program" };
    if (position !== undefined && position <= ((await values.get<number>(key)) ?? -1)) return { kind: "cleared", user };
    const { devices, isFresh } = await directory.devices(user, maxAgeMs, agent);
    const author: Author = { kind: "device", user, device: devices.find((device) => device.agent === agent) };
    if (isFresh && position !== undefined && checkOf(author) === "ok")
      await values.update<number>(key, (last = -1) => Math.max(last, position));
    return author;
  } catch (thrown) {
    if (!isLookupFailure(thrown)) throw thrown;
    // After a restore, the Registry may no longer know a device that it has listed as retired.
    const device = await directory.findRetired(agent);
    if (device !== undefined) return { kind: "device", user: device.user, device };
    if (thrown instanceof ErasedUser) return { kind: "erased" };
    if (maxAgeMs === 0) throw thrown;
    return { kind: "unknown", asks: directory.asks };
  }
}

const countedPrefix = (author: AgentAddress): string => `users/counted/${author}/`;

/** Deletes which of an author's posts have counted. */
export async function forgetCounted({ values }: Endpoint, author: AgentAddress): Promise<void> {
  for (const [key] of await values.list(countedPrefix(author))) await values.delete(key);
}

/** The value that has the position of an author's last post that was seen to count. A group's address is too long for a key. */
async function countedKey(conversation: Address, author: AgentAddress): Promise<string> {
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(conversation));
  return countedPrefix(author) + toBase64url(new Uint8Array(hash, 0, 16));
}
