/**
 * Finds the posts that no earlier push has shown, with a stored cursor into the inbox. Otherwise each push would bring back the
 * notifications that the user has dismissed.
 */
import { readContent } from "../../rules/content/read.js";
import type { Endpoint } from "../../endpoint/index.js";
import type { PostEvent } from "../../rules/events.js";
import type { AgentAddress, Delivery, Message, UserAddress } from "../../rules/types.js";
import { FormerAskers } from "../approvals/former_askers.js";
import { judgePost } from "../users/judge.js";
import { openRequests } from "./requests.js";

const SEEN = "notifications/seen";

/** One call shows at most this many posts: the newest. */
const POSTS_MAX = 8;

/** The stored cursor. */
interface Seen {
  /** The `sequence` after that of the last delivery. */
  readonly from: number;
  /** The posts that were not certified yet. They return as deliveries. */
  readonly hashes: readonly string[];
}

/** What has arrived since the cursor. */
export interface Unseen {
  /** The known agents' new posts, oldest first and each with who it is from. Of an approval's posts, only an open request is one. */
  readonly posts: ReadonlyMap<PostEvent | Message, AgentAddress | UserAddress>;
  /** Whether there is an invitation, or a new post of a stranger, a blocked agent or a device that does not count. Their text is never shown. */
  readonly hasOthers: boolean;
  /** Whether another post of an approval has come, such as its outcome. */
  readonly hasSilent: boolean;
  /** The `hash` of every open request, new or not. */
  readonly open: ReadonlySet<string>;
}

/** Passes what is new to `show`, and then remembers it. */
export async function unseenPosts(endpoint: Endpoint, show: (unseen: Unseen) => Promise<void>): Promise<void> {
  const contacts = await endpoint.contacts();
  const known = new Set(contacts.filter(({ standing }) => standing === "known").map(({ agent }) => agent));
  for (const asker of await endpoint.part(FormerAskers).get()) known.delete(asker);
  let { from, hashes } = (await endpoint.values.get<Seen>(SEEN)) ?? { from: 0, hashes: [] };
  const passed = new Set(hashes);
  const posts: [PostEvent | Message, AgentAddress | UserAddress][] = [];
  let hasOthers = endpoint.state.invitations.length > 0;
  let hasSilent = false;
  const take = async (post: PostEvent | Message): Promise<void> => {
    if (passed.has(post.hash)) return;
    passed.add(post.hash);
    // A stranger's post causes no lookup.
    if (!known.has(post.author)) return void (hasOthers ||= readContent(post.content).signal === undefined);
    const { kind, from, device } = await judgePost(endpoint, post.address, post);
    if (kind === "signal") return;
    if (device !== "ok") hasOthers = true;
    else if (kind === "approval" && !open.has(post.hash)) hasSilent = true;
    else if (posts.push([post, from]) > POSTS_MAX) posts.shift();
  };
  // Before the inbox: a post that is certified in between is then found twice, and not lost.
  const unfinished = endpoint.state.posts.filter(({ author }) => author !== endpoint.address);
  const deliveries: Delivery[] = [];
  for await (const delivery of endpoint.inbox({ from })) deliveries.push(delivery);
  // After both, so that it knows every request among them.
  const open = await openRequests(endpoint, known);
  for (const { sequence, message } of deliveries) {
    await take(message);
    from = sequence + 1;
  }
  for (const post of unfinished) await take(post);
  hashes = unfinished.map(({ hash }) => hash);
  await show({ posts: new Map(posts), hasOthers, hasSilent, open });
  await endpoint.values.put(SEEN, { from, hashes } satisfies Seen);
}
