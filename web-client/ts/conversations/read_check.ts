/**
 * The announced posts that a person has read may lie far above a view's rows when she returns. This file reads the posts that stand in
 * their place, and applies `rules/read_posts.ts` to a loaded conversation. Start at `ReadCheck.compare`.
 */
import { announcedOf, countOf } from "../rules/display/digest.js";
import type { Address, AgentAddress } from "../rules/types.js";
import type { LoadedConversation } from "./loader.js";
import {
  type Comparison,
  counterpartsOf,
  isKept,
  isSame,
  type ReadPosts,
  readRowsOf,
  unmatchable,
} from "./rules/read_posts.js";
import { inOrder } from "./rules/rows.js";
import { contextOfShown } from "./rules/shown.js";
import type { Arrival } from "./rules/unread.js";

/** Among four or more, any number of posts can overtake an announced one. Beyond this many, it counts as kept. */
const OVERTAKING_POSTS_MAX = 512;
/** How many posts one call reads. */
const STEP_MAX = 64;

export class ReadCheck {
  readonly #address: Address;
  /** The certified posts from the `start` of `read` on, as far as they were needed. */
  #cache: { readonly read: ReadPosts; readonly certified: Arrival[] } | undefined;

  constructor(address: Address) {
    this.#address = address;
  }

  /** Make one call at a time. */
  async compare(read: ReadPosts, loaded: LoadedConversation): Promise<Comparison> {
    if (read.start > loaded.total) return { read, result: "unchecked" };
    if (this.#cache?.read !== read) this.#cache = { read, certified: [] };
    const { certified } = this.#cache;
    const count = countOf(read.announced);
    while (read.start + certified.length < loaded.total && counterpartsOf(read, certified).length < count) {
      if (certified.length >= count + OVERTAKING_POSTS_MAX) return { read, result: "kept" };
      const added = await this.#postsFrom(read.start + certified.length, count + certified.length, loaded);
      if (added.length === 0) return { read, result: "unchecked" };
      for (const { author, hash } of added) certified.push({ author, hash });
    }
    const posts = withPending(certified, loaded);
    // The engine gives up a notice only for a post of the same author. So with too few, this tab has not heard of all yet.
    if (counterpartsOf(read, posts).length < count) return { read, result: "unchecked" };
    return { read, result: isKept(read, posts) ? "kept" : "contradicted" };
  }

  async #postsFrom(
    start: number,
    wanted: number,
    { entries, source }: LoadedConversation,
  ): Promise<readonly Arrival[]> {
    const index = entries.findIndex(({ position }) => position === start);
    if (index >= 0) return entries.slice(index, index + wanted);
    return (await source.history(this.#address, start, Math.min(wanted, STEP_MAX))).entries;
  }
}

/** A post that was pending may be certified by now. */
function withPending(certified: readonly Arrival[], { entries, pending }: LoadedConversation): Arrival[] {
  const hashes = new Set(certified.map(({ hash }) => hash));
  const rest = inOrder(entries, pending).slice(entries.length);
  return [...certified, ...rest.filter(({ hash }) => !hashes.has(hash))];
}

/** What she has read of the announced posts, once she has also read those with these hashes. */
export function readPostsOf(
  loaded: LoadedConversation,
  hashes: ReadonlySet<string>,
  own: AgentAddress,
): ReadPosts | undefined {
  const rows = readRowsOf(loaded.rows, loaded.pending, hashes);
  if (rows.length === 0) return undefined;
  const { after } = contextOfShown(loaded.rows, own, loaded.earlier);
  return { start: loaded.total, after, announced: announcedOf(rows) };
}

/** What to store when she has read `next`. It replaces only posts that `loaded` is known to have kept. */
export function afterReading(
  stored: ReadPosts | undefined,
  next: ReadPosts | undefined,
  loaded: LoadedConversation,
  comparison: Comparison | undefined,
): ReadPosts | undefined {
  if (stored === undefined || next === undefined) return stored ?? next;
  if (comparison !== undefined && isSame(stored, comparison.read))
    return { kept: next, contradicted: unmatchable(stored), unchecked: stored }[comparison.result];
  // Another call or tab has stored these since the comparison.
  const certified = loaded.entries.filter(({ position }) => position >= stored.start);
  const isNewer =
    stored.start < next.start || (stored.start === next.start && countOf(stored.announced) < countOf(next.announced));
  return isNewer && isKept(stored, withPending(certified, loaded)) ? next : stored;
}
