/** Finds the posts that no earlier push has shown. Otherwise each push would bring back the notifications that were dismissed. */
import { readContent } from "../../rules/content/read.js";
import { browser, type Endpoint, singleRow } from "../../endpoint/index.js";
import type { PostEvent } from "../../rules/events.js";
import type { Message } from "../../rules/types.js";

/** One look shows at most this many posts: the newest. */
const POSTS_MAX = 8;

/** What the last look found. */
interface Seen {
  /** The `sequence` after that of the last delivery. */
  readonly from: number;
  /** The posts that were not certified yet. They return as deliveries. */
  readonly hashes: readonly string[];
}

/**
 * Passes the known agents' new posts to `show`, oldest first, and then remembers them. `hasOthers` tells of an invitation, or of a new
 * post of a stranger or a blocked agent. Their text is never passed on.
 */
export async function unseenPosts(
  endpoint: Endpoint,
  show: (posts: (PostEvent | Message)[], hasOthers: boolean) => Promise<void>,
): Promise<void> {
  const [{ x }, contacts] = await Promise.all([endpoint.registryKey(), endpoint.contacts()]);
  const known = new Set(contacts.filter(({ standing }) => standing === "known").map(({ agent }) => agent));
  const row = singleRow(browser, "conclave notifications", "seen", [x, endpoint.address]);
  let { from, hashes } = ((await row.read()) as Seen | undefined) ?? { from: 0, hashes: [] };
  const passed = new Set(hashes);
  const posts: (PostEvent | Message)[] = [];
  let hasOthers = endpoint.state.invitations.length > 0;
  const take = (post: PostEvent | Message): void => {
    // A copy is what this user wrote on another device.
    if (passed.has(post.hash) || readContent(post.content).context?.copyOf !== undefined) return;
    passed.add(post.hash);
    if (!known.has(post.author)) hasOthers = true;
    else if (posts.push(post) > POSTS_MAX) posts.shift();
  };
  // Before the inbox: a post that is certified in between is then found twice, and not lost.
  const unfinished = endpoint.state.posts.filter(({ author }) => author !== endpoint.address);
  for await (const { sequence, message } of endpoint.inbox({ from })) {
    take(message);
    from = sequence + 1;
  }
  for (const post of unfinished) take(post);
  hashes = unfinished.map(({ hash }) => hash);
  await show(posts, hasOthers);
  await row.write({ from, hashes } satisfies Seen);
}
