/**
 * Detects changes to uncertified posts that a view has already shown. A user may reply tomorrow to what the chat showed
 * today, and until posts are certified, a dishonest author can replace them, reorder them or insert another above them
 * without the user noticing. A "yes" would then be signed as a reply to posts that the user never read.
 *
 * Each view therefore keeps a `ShownPostLog`: a persistent record of the uncertified posts that it has shown (decision
 * 0090). An honest author never triggers a warning, so every row is recorded, whether or not the user has read it. Does
 * no I/O. Start at `ShownPostLog.recordShown`.
 */
import type { AgentAddress, Post } from "../../rules/types.js";
import { memoized } from "../../rules/util/memoized.js";
import { rowKey } from "../../conversations/rules/post_rows.js";

/**
 * The maximum length of a log's entries as JSON, which are stored as a single value. Enough for about 1,000
 * uncertified posts.
 */
const JSON_LENGTH_MAX = 120_000;

/**
 * The maximum number of rows to remember as having replaced a post shown earlier. One is already enough to warn the
 * user, and to flag their next post to its readers as written after seeing different posts.
 */
const CHANGED_MAX = 32;

/**
 * How many certified posts a remembered sequence may be compared with before its progress is written to the store
 * again. With four or more members, other posts keep being certified ahead of an absent author's, which would otherwise
 * cost one write per post.
 */
const POSITIONS_PER_WRITE = 64;

type PostIdentity = Pick<Post, "author" | "postId" | "hash">;

/** The uncertified posts of one author that a view has shown, in display order. */
interface ShownPostSequence {
  /**
   * How strictly the posts must match the history. `pending` posts must be exactly the author's next posts. A `preview`
   * can omit posts, so other posts by the author may appear before and between them.
   */
  readonly kind: "pending" | "preview";
  readonly author: AgentAddress;
  /** The first history position that has not yet been compared with this sequence. */
  readonly start: number;
  readonly posts: readonly Omit<PostIdentity, "author">[];
  /** The hashes of the author's posts that the user had set aside, which may be certified anywhere among `posts`. */
  readonly setAside?: readonly string[];
}

/** One fact about what a view has shown. Each entry is valid on its own, so entries from several tabs can be merged. */
export type ShownPostLogEntry =
  | ShownPostSequence
  /** The row with this key has taken the place of a different post that was shown earlier. */
  | { readonly kind: "changed"; readonly key: string }
  /** An invitation displayed `text` as the excerpt of the conversation's first post. */
  | { readonly kind: "invitation"; readonly text: string };

/** The uncertified posts at the end of a conversation, as a view is about to show them. */
export interface UncertifiedPostTail<P = PostIdentity> {
  /** The number of certified posts. */
  readonly total: number;
  /** The other members' uncertified posts that are shown as rows. */
  readonly pending: readonly P[];
  readonly preview: readonly P[];
}

/** The differences between the posts that a view showed earlier and its current rows. */
export interface ShownPostDiscrepancies {
  /**
   * The keys of the rows that have taken the place of different posts shown earlier. See `ShownPostLog.changedRowKeys`.
   */
  readonly changed: readonly string[];
  /**
   * The hashes of uncertified posts that were shown earlier but currently have no row. These posts may still arrive.
   */
  readonly absent: readonly string[];
}

const isSequence = (entry: ShownPostLogEntry): entry is ShownPostSequence => "posts" in entry;
const isInvitation = (entry: ShownPostLogEntry) => entry.kind === "invitation";
const toChangedPostEntry = (post: PostIdentity): ShownPostLogEntry => ({ kind: "changed", key: rowKey(post) });
/**
 * Returns an entry's JSON, which serves as its id. Memoised because each read of a view creates several `ShownPostLog`
 * values that share most of their entries.
 */
const entryId = /* @__PURE__ */ memoized((entry: ShownPostLogEntry): string => JSON.stringify(entry));
const hashesOf = ({ posts }: ShownPostSequence): string[] => posts.map(({ hash }) => hash);

/**
 * Compares `posts` with a sequence of one author's posts that the view showed earlier. If they agree, returns the part
 * of the sequence that has not appeared in `posts` yet, if any. Otherwise returns `changed` entries for the posts that
 * contradict it.
 */
function reconcileSequence(sequence: ShownPostSequence, posts: readonly PostIdentity[]): ShownPostLogEntry[] {
  const shown = new Map(sequence.posts.map(({ postId, hash }) => [postId, hash]));
  const setAside = new Set(sequence.setAside);
  const authored = posts.filter(
    ({ author, postId, hash }) =>
      author === sequence.author && !setAside.has(hash) && (sequence.kind === "pending" || shown.has(postId)),
  );
  const misplaced = authored.slice(0, shown.size).find(({ hash }, index) => hash !== sequence.posts[index]?.hash);
  if (misplaced === undefined)
    return authored.length < shown.size ? [{ ...sequence, posts: sequence.posts.slice(authored.length) }] : [];
  const replaced = authored.filter(({ postId, hash }) => (shown.get(postId) ?? hash) !== hash);
  return [misplaced, ...replaced].map(toChangedPostEntry);
}

/**
 * Compares an entry that records what was shown earlier with the uncertified posts that are about to be shown, and
 * returns the entries that should replace it. The caller records those posts in new entries of their own.
 */
function reconcileWithUncertified(
  entry: ShownPostLogEntry,
  { total, pending }: UncertifiedPostTail,
): ShownPostLogEntry[] {
  // Compare only a sequence that starts at the end of this tab's history. One written by another tab may start further
  // on.
  if (!isSequence(entry) || entry.start !== total) return [entry];
  // If only the start of a `pending` sequence matched, keep the whole sequence. It must list the author's very next
  // posts, and the matched ones are not certified yet.
  return reconcileSequence(entry, pending).map((rest) => (rest.kind === "pending" ? entry : rest));
}

function groupByAuthor(
  kind: ShownPostSequence["kind"],
  start: number,
  posts: readonly PostIdentity[],
): ShownPostSequence[] {
  return [...new Set(posts.map(({ author }) => author))].map((author) => ({
    kind,
    author,
    start,
    posts: posts.filter((post) => post.author === author).map(({ postId, hash }) => ({ postId, hash })),
  }));
}

const indexById = (entries: readonly ShownPostLogEntry[]): Map<string, ShownPostLogEntry> =>
  new Map(entries.map((entry) => [entryId(entry), entry]));

/**
 * Indexes entries by id and enforces the size limits. If the entries do not fit, each remembered sequence of posts is
 * replaced by a `changed` entry, which triggers a warning, so that a flood of posts cannot make the view silently
 * forget what it has shown.
 */
function indexAndCapEntries(entries: readonly ShownPostLogEntry[]): Map<string, ShownPostLogEntry> {
  const all = [...indexById(entries)];
  const changes = all.filter(([, { kind }]) => kind === "changed").slice(0, CHANGED_MAX);
  const kept = new Map([...changes, ...all.filter(([, { kind }]) => kind !== "changed")]);
  if ([...kept.keys()].join().length <= JSON_LENGTH_MAX) return kept;
  const collapseToChanged = ({ author, posts }: ShownPostSequence) =>
    posts.slice(0, 1).map((post) => toChangedPostEntry({ ...post, author }));
  return indexAndCapEntries(entries.flatMap((entry) => (isSequence(entry) ? collapseToChanged(entry) : entry)));
}

/**
 * A record of the uncertified posts that a view has shown, used to detect when their author changes them. Immutable:
 * each update returns a new value.
 */
export class ShownPostLog {
  readonly #entries: ReadonlyMap<string, ShownPostLogEntry>;

  constructor(entries: readonly ShownPostLogEntry[] = []) {
    this.#entries = indexAndCapEntries(entries);
  }

  /** The entries, in the form in which they are stored. */
  get entries(): ShownPostLogEntry[] {
    return [...this.#entries.values()];
  }

  /**
   * The first history position that must still be given to `reconcileWithCertified`, or `Infinity` if there is nothing
   * to compare.
   */
  get start(): number {
    return Math.min(...this.entries.filter(isSequence).map(({ start }) => start));
  }

  /** The keys of the rows that have taken the place of different posts shown earlier. */
  get changedRowKeys(): string[] {
    return this.entries.flatMap((entry) => (entry.kind === "changed" ? entry.key : []));
  }

  /** The hashes of the posts that have been shown but are not yet certified. */
  get uncertifiedHashes(): string[] {
    return this.entries.filter(isSequence).flatMap(hashesOf);
  }

  /** Whether an invitation's excerpt is still waiting to be checked by `reconcileWithFirstPost`. */
  get awaitsFirstPost(): boolean {
    return this.entries.some(isInvitation);
  }

  discrepanciesWith(rows: readonly Pick<Post, "hash">[]): ShownPostDiscrepancies {
    const present = new Set(rows.map(({ hash }) => hash));
    return { changed: this.changedRowKeys, absent: this.uncertifiedHashes.filter((hash) => !present.has(hash)) };
  }

  /**
   * Compares the remembered posts with the next certified posts, which must start at position `start`, and returns the
   * updated log.
   */
  reconcileWithCertified(certified: readonly PostIdentity[]): ShownPostLog {
    const { start } = this;
    const end = start + certified.length;
    const passed = this.entries.flatMap((entry) =>
      isSequence(entry) && entry.start < end
        ? reconcileSequence({ ...entry, start: end }, certified.slice(entry.start - start))
        : entry,
    );
    return new ShownPostLog(passed);
  }

  /**
   * Compares the uncertified rows with those shown earlier, and records them. All certified posts must have been given
   * to `reconcileWithCertified` first.
   */
  recordShown(tail: UncertifiedPostTail): ShownPostLog {
    return new ShownPostLog([
      ...this.entries.flatMap((entry) => reconcileWithUncertified(entry, tail)),
      ...groupByAuthor("pending", tail.total, tail.pending),
      ...groupByAuthor("preview", tail.total, tail.preview),
    ]);
  }

  /**
   * Forgets that the `posts`, which the user has set aside, were shown, and lets them reappear among their authors'
   * other posts. Changes that have already been detected stay, because the user may be answering the other version.
   */
  setAside(posts: readonly Pick<Post, "author" | "hash">[]): ShownPostLog {
    if (posts.length === 0) return this;
    const withoutPosts = (sequence: ShownPostSequence): ShownPostLogEntry[] => {
      const hashes = new Set(posts.filter(({ author }) => author === sequence.author).map(({ hash }) => hash));
      if (hashes.size === 0) return [sequence];
      const kept = sequence.posts.filter(({ hash }) => !hashes.has(hash));
      const setAside = [...new Set([...(sequence.setAside ?? []), ...hashes])];
      return kept.length > 0 ? [{ ...sequence, posts: kept, setAside }] : [];
    };
    return new ShownPostLog(this.entries.flatMap((entry) => (isSequence(entry) ? withoutPosts(entry) : entry)));
  }

  /**
   * Records the excerpt that an invitation displays. At most two excerpts are kept, because no post can match two
   * different ones.
   */
  recordInvitation(text: string): ShownPostLog {
    if (this.entries.filter(isInvitation).length >= 2) return this;
    return new ShownPostLog([...this.entries, { kind: "invitation", text }]);
  }

  /**
   * Compares the excerpts that invitations displayed with `text`, the excerpt of the first post by another member.
   * Records `post` as changed if any of them differs.
   */
  reconcileWithFirstPost(post: PostIdentity, text: string): ShownPostLog {
    const rest = this.entries.filter((entry) => !isInvitation(entry) || entry.text !== text);
    return new ShownPostLog(rest.map((entry) => (isInvitation(entry) ? toChangedPostEntry(post) : entry)));
  }

  /**
   * Forgets the changed and missing posts that the user's latest post has reported in its context, so that the user's
   * later posts do not report them again.
   */
  clearReported(reported: ShownPostDiscrepancies): ShownPostLog {
    const absent = new Set(reported.absent);
    const isReported = (entry: ShownPostLogEntry): boolean => {
      if (isSequence(entry)) return hashesOf(entry).some((hash) => absent.has(hash));
      return entry.kind === "changed" && reported.changed.includes(entry.key);
    };
    return new ShownPostLog(this.entries.filter((entry) => !isReported(entry)));
  }

  /** Performs a three-way merge: applies the changes between `before` and `after` to this log. */
  merge(before: ShownPostLog, after: ShownPostLog): ShownPostLog {
    const kept = [...this.#entries].filter(([id]) => after.#entries.has(id) || !before.#entries.has(id));
    const added = [...after.#entries].filter(([id]) => !before.#entries.has(id));
    return new ShownPostLog([...kept, ...added].map(([, entry]) => entry));
  }

  /** Returns whether this log differs enough from `stored` to be worth writing to the store. */
  differsFrom(stored: ShownPostLog): boolean {
    return this.#comparisonKey() !== stored.#comparisonKey();
  }

  #comparisonKey(): string {
    const rounded = (entry: ShownPostLogEntry): ShownPostLogEntry =>
      isSequence(entry) ? { ...entry, start: Math.floor(entry.start / POSITIONS_PER_WRITE) } : entry;
    return this.entries.map(rounded).map(entryId).sort().join();
  }
}
