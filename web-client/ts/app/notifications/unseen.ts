/**
 * A push must not bring back the notifications that the user has dismissed. So this file stores a cursor into the inbox, finds the
 * posts that no earlier push has shown, and decides how each is announced. Start at `unseenPosts`.
 *
 * The *plain* notification is the generic one that a push shows at once, before any post is fetched.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { looksLikeDevice } from "../../rules/addresses.js";
import { readContent } from "../../rules/content/read.js";
import type { PostEvent } from "../../rules/events.js";
import type { AgentAddress, Contact, Message, UserAddress } from "../../rules/types.js";
import type { PostReader } from "../posts/reader.js";
import { isLookupFailure } from "../users/directory.js";
import type { Judge } from "../users/judge.js";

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

type NewPost = PostEvent | Message;

/** How a new post is announced. */
type Announcement =
  /** By a notification of its own, with its author and its text. */
  | { readonly kind: "described"; readonly post: NewPost; readonly from: AgentAddress | UserAddress }
  /** By the plain notification alone, because its text must not be shown. A stranger's post is an example. */
  | { readonly kind: "plain" }
  /** Not at all, but it explains the push, so the plain notification can go. The end of a request is an example. */
  | { readonly kind: "silent" }
  /** Not at all: it is a signal between programs. */
  | { readonly kind: "none" };

/** What a package on top knows about the posts that are no messages. */
export interface OpenPosts {
  /** Those of the known agents whose posts may be shown. */
  readonly trusted: ReadonlySet<AgentAddress>;
  /** The `hash` of each such post that waits for the person, new or not. The others get no notification, and lose the one they have. */
  readonly open: ReadonlySet<string>;
}

/** Called after the new posts were read. Without it, a post that is neither a message nor a signal keeps the plain notification. */
export type FindOpenPosts = (endpoint: Endpoint, known: ReadonlySet<AgentAddress>) => Promise<OpenPosts>;

/**
 * What has arrived since the cursor.
 *
 * @internal
 */
export interface Unseen {
  /** The posts to describe, oldest first and each with who it is from. */
  readonly posts: ReadonlyMap<NewPost, AgentAddress | UserAddress>;
  /** The strongest announcement of the other posts. An invitation counts as `plain`. */
  readonly others: "plain" | "silent" | "none";
  readonly open: OpenPosts["open"] | undefined;
}

/**
 * Passes what is new to `show`, and then remembers it.
 *
 * @internal
 */
export async function unseenPosts(
  { endpoint, reader, judge }: { endpoint: Endpoint; reader: PostReader; judge: Judge },
  show: (unseen: Unseen) => Promise<void>,
  findOpen?: FindOpenPosts,
): Promise<void> {
  const contacts = await endpoint.contacts();
  const known = new Set(contacts.filter(({ standing }) => standing === "known").map(({ agent }) => agent));
  const seen = (await endpoint.values.get<Seen>(SEEN)) ?? { from: 0, hashes: [] };
  // Before the inbox: a post that is certified in between is then found twice, and not lost.
  const unfinished = endpoint.state.posts.filter(({ author }) => author !== endpoint.address);
  const cursor = reader.cursor(seen.from);
  const certified: Message[] = [];
  for await (const { message } of cursor.read()) certified.push(message);
  const { trusted, open } = (await findOpen?.(endpoint, known)) ?? { trusted: known };

  const passed = new Set(seen.hashes);
  const posts = [...certified, ...unfinished].filter(({ hash }) => !passed.has(hash));
  const shown = new Set([...trusted, ...(await otherDevicesOfKnownUsers(endpoint, contacts, posts))]);
  const announcements: Announcement[] = endpoint.state.invitations.length > 0 ? [{ kind: "plain" }] : [];
  for (const post of posts) {
    if (!passed.has(post.hash)) announcements.push(await announcementOf(post, judge, shown, open));
    passed.add(post.hash);
  }
  await show({ ...summarize(announcements), open });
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
  const unlisted = posts.filter(({ author }) => looksLikeDevice(author) && !listed.has(author));
  if (unlisted.length === 0) return [];
  // A stranger's conversation causes no lookup.
  const invited = new Set((await endpoint.invitations()).map(({ address }) => address));
  const authors = new Set(unlisted.flatMap(({ address, author }) => (invited.has(address) ? [] : [author])));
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

async function announcementOf(
  post: NewPost,
  judge: Judge,
  trusted: OpenPosts["trusted"],
  open: Unseen["open"],
): Promise<Announcement> {
  // A stranger's post causes no lookup.
  if (!trusted.has(post.author)) return { kind: readContent(post.content).signal ? "none" : "plain" };
  const { kind, from, device } = await judge.check(post.address, post);
  if (kind === "signal") return { kind: "none" };
  // If the Registry has not named the user, only the device's name is left, which means nothing to a person.
  if (device !== "ok" || looksLikeDevice(from)) return { kind: "plain" };
  if (kind === "message" || open?.has(post.hash)) return { kind: "described", post, from };
  return { kind: open === undefined ? "plain" : "silent" };
}

function summarize(announcements: readonly Announcement[]): Pick<Unseen, "posts" | "others"> {
  const described = announcements.filter((one) => one.kind === "described").slice(-POSTS_MAX);
  const others = (["plain", "silent"] as const).find((kind) => announcements.some((one) => one.kind === kind));
  return { posts: new Map(described.map(({ post, from }) => [post, from])), others: others ?? "none" };
}
