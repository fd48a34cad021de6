/**
 * A push must not bring back the notifications that the user has dismissed. So this file stores a cursor into the inbox, finds the
 * posts that no earlier push has shown, and decides how each is announced. Start at `unseenPosts`.
 *
 * The *plain* notification is the generic one that a push shows at once, before any post is fetched.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { looksLikeDevice } from "../rules/addresses.js";
import type { PostEvent } from "../rules/events.js";
import { fromStrangers } from "../rules/strangers.js";
import type { AgentAddress, Contact, Message, Party } from "../rules/types.js";
import type { PostReader } from "../endpoint/posts/reader.js";
import { isLookupFailure } from "../users/directory.js";
import type { Judge } from "../users/judge.js";

const SEEN = "notifications/seen";

/** One call shows at most this many posts. */
const POSTS_MAX = 8;

/** The stored cursor. */
interface Seen {
  /** The `sequence` after that of the last delivery. */
  readonly from: number;
  /** The posts that were not certified yet. They return as deliveries. */
  readonly hashes: readonly string[];
}

type NewPost = PostEvent | Message;

/** What has arrived since the cursor. */
export interface Unseen {
  /** The posts to describe, oldest first and each with who it is from. */
  readonly posts: ReadonlyMap<NewPost, Party>;
  /** Whether only the plain notification stands for something: an invitation, or a post whose text must not be shown. */
  readonly hasOthers: boolean;
}

/** An endpoint, with the parts that read and judge its posts. */
export interface InboxParts {
  readonly endpoint: Endpoint;
  readonly reader: PostReader;
  readonly judge: Judge;
}

/** Passes what is new to `show`, and then remembers it. */
export async function unseenPosts(
  { endpoint, reader, judge }: InboxParts,
  show: (unseen: Unseen) => Promise<void>,
): Promise<void> {
  const contacts = await endpoint.contacts();
  const known = contacts.filter(({ standing }) => standing === "known").map(({ agent }) => agent);
  const seen = (await endpoint.values.get<Seen>(SEEN)) ?? { from: 0, hashes: [] };
  // Before the inbox: a post that is certified in between is then found twice, and not lost.
  const unfinished = endpoint.state.posts.filter(({ author }) => author !== endpoint.address);
  const cursor = reader.cursor(seen.from);
  const certified: Message[] = [];
  for await (const { message } of cursor.read({ inPages: true })) certified.push(message);

  const passed = new Set(seen.hashes);
  const posts = [...certified, ...unfinished].filter(({ hash }) => !passed.has(hash));
  const strangers = fromStrangers(await endpoint.conversations(), await endpoint.invitations());
  const isAmongKnown = ({ address }: NewPost): boolean => !strangers.has(address);
  // A stranger's conversation causes no lookup of a card.
  const otherDevices = await otherDevicesOfKnownUsers(endpoint, contacts, posts.filter(isAmongKnown));
  const trusted = new Set([...known, ...otherDevices]);
  const described: [NewPost, Party][] = [];
  let hasOthers = endpoint.state.invitations.length > 0;
  for (const post of posts) {
    if (passed.has(post.hash)) continue;
    passed.add(post.hash);
    // A stranger's post causes no lookup.
    const judgement = trusted.has(post.author) ? await judge.check(post.address, post) : undefined;
    // If the Registry has not named the user, only the device's name is left, which means nothing to a person.
    if (judgement?.device === "ok" && !looksLikeDevice(judgement.from)) described.push([post, judgement.from]);
    else hasOthers = true;
  }
  // The newest are shown. A stranger can make a known agent reply in any number of groups, so those posts get only the room that is left.
  const ranked = described.toSorted(([one], [other]) => Number(isAmongKnown(one)) - Number(isAmongKnown(other)));
  const chosen = new Set(ranked.slice(-POSTS_MAX));
  await show({ posts: new Map(described.filter((entry) => chosen.has(entry))), hasOthers });
  await endpoint.values.put(SEEN, { from: cursor.position, hashes: unfinished.map(({ hash }) => hash) } satisfies Seen);
}

/**
 * A user is known with all her devices, but `contacts` lists only those that have a direct conversation. This finds the others among the
 * authors, such as a new browser that writes in a group. It compares their signed cards.
 */
async function otherDevicesOfKnownUsers(
  endpoint: Endpoint,
  contacts: readonly Contact[],
  posts: readonly NewPost[],
): Promise<AgentAddress[]> {
  const listed = new Set(contacts.map(({ agent }) => agent));
  const authors = new Set(
    posts.map(({ author }) => author).filter((agent) => looksLikeDevice(agent) && !listed.has(agent)),
  );
  if (authors.size === 0) return [];
  const principalOf = (agent: AgentAddress) =>
    endpoint.userRegistry.principalOf(agent).catch((thrown: unknown) => {
      // Expected: the Registry does not answer. The post then keeps the plain notification.
      if (!isLookupFailure(thrown)) throw thrown;
    });
  const users = new Set<unknown>();
  for (const { agent, standing } of contacts)
    if (standing === "known" && looksLikeDevice(agent)) users.add(await principalOf(agent));
  const devices: AgentAddress[] = [];
  for (const author of authors) {
    const principal = await principalOf(author);
    if (principal && users.has(principal)) devices.push(author);
  }
  return devices;
}
