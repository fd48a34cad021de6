/**
 * A user may answer tomorrow what the chat showed today. Until they are certified, a dishonest author can replace or
 * reorder posts, or insert another above them, and the user may not notice. A "yes" would then be signed as an answer
 * to posts that the user never read.
 *
 * So a view keeps a *recollection*: a stored memory of the uncertified posts that it has shown (decision 0090). An
 * honest author causes no warning, so every row counts, read or not. Does no I/O. Start at `Recollection.show`.
 */
import type { AgentAddress, Post } from "../../rules/types.js";
import { memoized } from "../../rules/util/memoized.js";
import { keyOf } from "./rows.js";

/** The entries are one stored value. This is room for about 1,000 uncertified posts. */
const JSON_LENGTH_MAX = 120_000;

/** One changed row is enough for the warning and the mark. */
const CHANGED_MAX = 32;

/** Among four or more, later posts overtake an absent author's. Its entry is stored again only after this many. */
const POSITIONS_PER_WRITE = 64;

type PostIdentity = Pick<Post, "author" | "postId" | "hash">;

/** Uncertified posts of one author, in the order of their rows. */
interface Sequence {
  /** `pending` posts must be the author's very next ones. A `preview` can leave out posts, so others may come before and between them. */
  readonly kind: "pending" | "preview";
  readonly author: AgentAddress;
  /** The history is compared up to this position. */
  readonly start: number;
  readonly posts: readonly Omit<PostIdentity, "author">[];
}

/** Each entry is true by itself, so the entries of several tabs can be merged. */
export type RecollectionEntry =
  | Sequence
  /** The row with this key stands where another post was shown. */
  | { readonly kind: "changed"; readonly key: string }
  /** An invitation has shown this excerpt of its first post. */
  | { readonly kind: "invitation"; readonly text: string };

/** The end of a conversation, as a view is about to show it. */
export interface Tail<P = PostIdentity> {
  /** How many posts are certified. */
  readonly total: number;
  /** The others' uncertified posts that have a row. */
  readonly pending: readonly P[];
  readonly preview: readonly P[];
}

/** How the posts that were shown earlier differ from the present rows. */
export interface Discrepancies {
  /** See `Recollection.changed`. */
  readonly changed: readonly string[];
  /** The hashes of the uncertified posts that had a row, and have none now. They may still arrive. */
  readonly absent: readonly string[];
}

const isSequence = (entry: RecollectionEntry): entry is Sequence => "posts" in entry;
const isInvitation = (entry: RecollectionEntry) => entry.kind === "invitation";
const changed = (post: PostIdentity): RecollectionEntry => ({ kind: "changed", key: keyOf(post) });
/** One read of a view makes several values of mostly the same entries. */
const idOf = /* @__PURE__ */ memoized((entry: RecollectionEntry): string => JSON.stringify(entry));
const hashesOf = ({ posts }: Sequence): string[] => posts.map(({ hash }) => hash);

/** Returns what remains of a sequence after these posts, or entries for those that contradict it. */
function compare(sequence: Sequence, posts: readonly PostIdentity[]): RecollectionEntry[] {
  const shown = new Map(sequence.posts.map(({ postId, hash }) => [postId, hash]));
  const authored = posts.filter(
    ({ author, postId }) => author === sequence.author && (sequence.kind === "pending" || shown.has(postId)),
  );
  const misplaced = authored.slice(0, shown.size).find(({ hash }, index) => hash !== sequence.posts[index]?.hash);
  if (misplaced === undefined)
    return authored.length < shown.size ? [{ ...sequence, posts: sequence.posts.slice(authored.length) }] : [];
  const replaced = authored.filter(({ postId, hash }) => (shown.get(postId) ?? hash) !== hash);
  return [misplaced, ...replaced].map(changed);
}

/** Returns what remains of an entry once the pending rows have entries of their own. */
function afterShowing(entry: RecollectionEntry, { total, pending }: Tail): RecollectionEntry[] {
  // Another tab may be ahead of this one.
  if (!isSequence(entry) || entry.start !== total) return [entry];
  // A `pending` entry is kept whole, because its remainder would claim to be the author's very next posts.
  return compare(entry, pending).map((rest) => (rest.kind === "pending" ? entry : rest));
}

function sequencesOf(kind: Sequence["kind"], start: number, posts: readonly PostIdentity[]): Sequence[] {
  return [...new Set(posts.map(({ author }) => author))].map((author) => ({
    kind,
    author,
    start,
    posts: posts.filter((post) => post.author === author).map(({ postId, hash }) => ({ postId, hash })),
  }));
}

const byId = (entries: readonly RecollectionEntry[]): Map<string, RecollectionEntry> =>
  new Map(entries.map((entry) => [idOf(entry), entry]));

/** A flood must not make the view forget silently, so sequences that do not fit count as changed. */
function bounded(entries: readonly RecollectionEntry[]): Map<string, RecollectionEntry> {
  const all = [...byId(entries)];
  const changes = all.filter(([, { kind }]) => kind === "changed").slice(0, CHANGED_MAX);
  const kept = new Map([...changes, ...all.filter(([, { kind }]) => kind !== "changed")]);
  if ([...kept.keys()].join().length <= JSON_LENGTH_MAX) return kept;
  const givenUp = ({ author, posts }: Sequence) => posts.slice(0, 1).map((post) => changed({ ...post, author }));
  return bounded(entries.flatMap((entry) => (isSequence(entry) ? givenUp(entry) : entry)));
}

/** Each change returns a new value. */
export class Recollection {
  readonly #entries: ReadonlyMap<string, RecollectionEntry>;

  constructor(entries: readonly RecollectionEntry[] = []) {
    this.#entries = bounded(entries);
  }

  /** The form in which it is stored. */
  get entries(): RecollectionEntry[] {
    return [...this.#entries.values()];
  }

  /** The first position that `pass` still needs; `Infinity` if it needs none. */
  get start(): number {
    return Math.min(...this.entries.filter(isSequence).map(({ start }) => start));
  }

  /** The keys of the rows that stand where other posts were shown. */
  get changed(): string[] {
    return this.entries.flatMap((entry) => (entry.kind === "changed" ? entry.key : []));
  }

  /** The hashes of the posts that have had a row, and are not certified yet. */
  get uncertified(): string[] {
    return this.entries.filter(isSequence).flatMap(hashesOf);
  }

  /** Whether `compareFirstPost` has something to compare. */
  get awaitsFirstPost(): boolean {
    return this.entries.some(isInvitation);
  }

  discrepanciesWith(rows: readonly Pick<Post, "hash">[]): Discrepancies {
    const present = new Set(rows.map(({ hash }) => hash));
    return { changed: this.changed, absent: this.uncertified.filter((hash) => !present.has(hash)) };
  }

  /** Compares the next certified posts, which begin at `start`. */
  pass(certified: readonly PostIdentity[]): Recollection {
    const { start } = this;
    const end = start + certified.length;
    const passed = this.entries.flatMap((entry) =>
      isSequence(entry) && entry.start < end
        ? compare({ ...entry, start: end }, certified.slice(entry.start - start))
        : entry,
    );
    return new Recollection(passed);
  }

  /** Compares the uncertified rows, and remembers them. `pass` must have had all certified posts. */
  show(tail: Tail): Recollection {
    return new Recollection([
      ...this.entries.flatMap((entry) => afterShowing(entry, tail)),
      ...sequencesOf("pending", tail.total, tail.pending),
      ...sequencesOf("preview", tail.total, tail.preview),
    ]);
  }

  /** Remembers the excerpt that an invitation shows. Two are enough, because no post can match both. */
  showInvitation(text: string): Recollection {
    if (this.entries.filter(isInvitation).length >= 2) return this;
    return new Recollection([...this.entries, { kind: "invitation", text }]);
  }

  /** Compares an invitation's excerpt with that of the others' first post. */
  compareFirstPost(post: PostIdentity, text: string): Recollection {
    const rest = this.entries.filter((entry) => !isInvitation(entry) || entry.text !== text);
    return new Recollection(rest.map((entry) => (isInvitation(entry) ? changed(post) : entry)));
  }

  /** Forgets the discrepancies that a sent post has reported, so that only that post is marked. */
  answer(reported: Discrepancies): Recollection {
    const absent = new Set(reported.absent);
    const isReported = (entry: RecollectionEntry): boolean => {
      if (isSequence(entry)) return hashesOf(entry).some((hash) => absent.has(hash));
      return entry.kind === "changed" && reported.changed.includes(entry.key);
    };
    return new Recollection(this.entries.filter((entry) => !isReported(entry)));
  }

  /** A three-way merge: applies to this value what has changed between two others. */
  merge(before: Recollection, after: Recollection): Recollection {
    const kept = [...this.#entries].filter(([id]) => after.#entries.has(id) || !before.#entries.has(id));
    const added = [...after.#entries].filter(([id]) => !before.#entries.has(id));
    return new Recollection([...kept, ...added].map(([, entry]) => entry));
  }

  /** Whether this value is worth a write in place of the stored one. */
  differsFrom(stored: Recollection): boolean {
    return this.#outline() !== stored.#outline();
  }

  #outline(): string {
    const rounded = (entry: RecollectionEntry): RecollectionEntry =>
      isSequence(entry) ? { ...entry, start: Math.floor(entry.start / POSITIONS_PER_WRITE) } : entry;
    return this.entries.map(rounded).map(idOf).sort().join();
  }
}
