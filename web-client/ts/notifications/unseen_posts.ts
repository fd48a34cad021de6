/**
 * Finds the posts that no earlier push has shown, and decides how to notify the user of each. A cursor into the inbox
 * is persisted so that a push does not bring back notifications that the user has dismissed. Start reading at
 * `showUnseenPosts`.
 *
 * The *plain* notification is the generic placeholder that a push shows immediately, before any post has been fetched.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { checkPostAuthor } from "../endpoint/posts/delivery.js";
import { looksLikeDevice } from "../rules/addresses.js";
import { GROUP_CHOICE_PREFIX } from "../rules/conversation_keys.js";
import type { PostEvent } from "../rules/events.js";
import { groupStates, isHiddenState, type StoredGroupChoice } from "../rules/group_states.js";
import { strangerConversations } from "../rules/stranger_conversations.js";
import type { AgentAddress, Contact, Message, Party } from "../rules/types.js";
import { LIST_AGE_MS_MAX } from "../rules/users/device_list.js";
import { isLookupFailure } from "../users/device_directory.js";

const SEEN = "notifications/seen";

/** The maximum number of posts that one call to `showUnseenPosts` shows. */
const POSTS_MAX = 8;

/** The persisted cursor that records which posts have already been handled. */
interface SeenCursor {
  /** The `sequence` to resume from: one past that of the last delivery handled. */
  readonly from: number;
  /**
   * The hashes of posts that were handled before being certified, so that they can be skipped when they reappear as
   * deliveries.
   */
  readonly hashes: readonly string[];
}

type NewPost = PostEvent | Message;

/** Everything that has arrived since notifications were last shown. */
export interface UnseenPosts {
  /** The posts to show notifications for, oldest first, each mapped to the user or agent that it is from. */
  readonly posts: ReadonlyMap<NewPost, Party>;
  /**
   * Whether there is something that only the generic placeholder notification can represent: an invitation, or a post
   * whose text must not be shown.
   */
  readonly hasOthers: boolean;
}

/** Passes the posts that no earlier push has shown to `show`, and then records them as seen. */
export async function showUnseenPosts(endpoint: Endpoint, show: (unseen: UnseenPosts) => Promise<void>): Promise<void> {
  const contacts = await endpoint.contacts();
  const known = contacts.filter(({ contactStatus }) => contactStatus === "known").map(({ agent }) => agent);
  const seen = (await endpoint.values.get<SeenCursor>(SEEN)) ?? { from: 0, hashes: [] };
  // Take the uncertified posts before reading the inbox, so that a post that is certified in between is found twice
  // instead of being missed.
  const unfinished = endpoint.state.posts.filter(({ author }) => author !== endpoint.address);
  let { from } = seen;
  const certified: Message[] = [];
  for await (const { message, sequence } of endpoint.inbox({ from, inPages: true })) {
    certified.push(message);
    from = sequence + 1;
  }

  const passed = new Set(seen.hashes);
  const conversations = await endpoint.conversations();
  const groups = groupStates(await endpoint.values.list<StoredGroupChoice>(GROUP_CHOICE_PREFIX), conversations);
  const isShown = ({ hash, address }: NewPost): boolean => !passed.has(hash) && !isHiddenState(groups.get(address));
  const posts = [...certified, ...unfinished].filter(isShown);
  const strangers = strangerConversations(conversations, await endpoint.invitations());
  const isAmongKnown = ({ address }: NewPost): boolean => !strangers.has(address);
  // Leave out strangers' conversations, so that they trigger no agent card lookups.
  const otherDevices = await otherDevicesOfKnownUsers(endpoint, contacts, posts.filter(isAmongKnown));
  const trusted = new Set([...known, ...otherDevices]);
  const described: [NewPost, Party][] = [];
  let hasOthers = endpoint.state.invitations.length > 0;
  for (const post of posts) {
    if (passed.has(post.hash)) continue;
    passed.add(post.hash);
    // Only check posts from trusted authors, so that a stranger's post triggers no lookup.
    const judgement = trusted.has(post.author)
      ? await checkPostAuthor(internalsOf(endpoint).client, post.address, post, LIST_AGE_MS_MAX)
      : undefined;
    // If the Registry has not identified the author's user, show only the generic notification, because the device's
    // generated name would mean nothing to the recipient.
    if (judgement?.device === "ok" && !looksLikeDevice(judgement.from)) described.push([post, judgement.from]);
    else hasOthers = true;
  }
  // Show the newest posts. A stranger can make a known agent reply in any number of groups, so posts in strangers'
  // conversations only get the remaining slots.
  const ranked = described.toSorted(([one], [other]) => Number(isAmongKnown(one)) - Number(isAmongKnown(other)));
  const chosen = new Set(ranked.slice(-POSTS_MAX));
  await show({ posts: new Map(described.filter((entry) => chosen.has(entry))), hasOthers });
  await endpoint.values.put(SEEN, {
    from,
    hashes: unfinished.map(({ hash }) => hash),
  } satisfies SeenCursor);
}

/**
 * Returns the authors of `posts` that are unlisted devices of known users, such as a new browser that posts in a group.
 * All of a known user's devices count as known, but `contacts` lists only those that have a direct conversation.
 * Devices are matched to users through their signed agent cards.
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
    internalsOf(endpoint)
      .userRegistry.getPrincipal(agent)
      .catch((thrown: unknown) => {
        // Expected: the Registry is unreachable. The post then gets only the generic placeholder notification.
        if (!isLookupFailure(thrown)) throw thrown;
      });
  const users = new Set<unknown>();
  for (const { agent, contactStatus } of contacts)
    if (contactStatus === "known" && looksLikeDevice(agent)) users.add(await principalOf(agent));
  const devices: AgentAddress[] = [];
  for (const author of authors) {
    const principal = await principalOf(author);
    if (principal && users.has(principal)) devices.push(author);
  }
  return devices;
}
