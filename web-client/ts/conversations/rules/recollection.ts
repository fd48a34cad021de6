/**
 * A person may answer tomorrow what she was shown today. Until his posts are certified, a dishonest author can replace or reorder them, or
 * put another above them, and she may not notice. He can also bury a correction under more posts than her page loads. Her "yes" would then
 * be signed as an answer to posts that she never read.
 *
 * So a view keeps a *recollection*: notes on where her memory may differ from its rows (decision 0090). An honest author causes no warning,
 * so every row counts, whether she has read it or not. Does no I/O. Start at `Recollection.show`.
 */
import type { PostMark } from "../../rules/display/types.js";
import type { AgentAddress, Post } from "../../rules/types.js";
import { memoized } from "../../rules/util/memoized.js";
import { danglingOf, hasInsertionAbove, misplacedOf } from "./interleaving.js";
import { keyOf } from "./rows.js";
import type { Row } from "./types.js";

/** The notes are one stored value. This is room for about 1,000 uncertified posts. */
const JSON_LENGTH_MAX = 120_000;

/** One changed row is enough for the warning and the mark. */
const CHANGED_MAX = 32;

/** Among four or more, posts go on past an absent author's. That his note has passed them is worth a write once in so many. */
const POSITIONS_PER_WRITE = 64;

type PostIdentity = Pick<Post, "author" | "postId" | "hash">;

/** Uncertified posts of one author, in the order of their rows. */
interface Sequence {
  /** `pending` posts must be his very next ones. A `preview` can leave out posts, so others may come before and between them. */
  readonly kind: "pending" | "preview";
  readonly author: AgentAddress;
  /** The history is compared up to this position. */
  readonly start: number;
  readonly posts: readonly Omit<PostIdentity, "author">[];
}

/** Each note is true by itself, so the notes of several tabs can be merged. */
export type Note =
  | Sequence
  /** The row with this key stands where another post was shown. */
  | { readonly kind: "changed"; readonly key: string }
  /** This uncertified post may follow one that had no row when `total` posts were certified. */
  | { readonly kind: "dangling"; readonly author: AgentAddress; readonly hash: string; readonly total: number }
  /** An invitation has shown this excerpt of its first post. */
  | { readonly kind: "invitation"; readonly text: string }
  /** This post was marked as read without having had a row. */
  | { readonly kind: "buried"; readonly hash: string };

/** The end of a conversation, as a view is about to show it. */
export interface Tail<P = PostIdentity> {
  /** How many posts are certified. */
  readonly total: number;
  /** The others' uncertified posts that have a row. */
  readonly pending: readonly P[];
  readonly preview: readonly P[];
}

interface Loaded {
  readonly rows: readonly Pick<Row, "hash" | "mine" | "marks" | "entry">[];
  /** The hash of the first unread post above the rows. */
  readonly buried: string | undefined;
}

/** Why a new post may answer something else than the rows that it names. */
export interface Doubts {
  /** See `Recollection.changed`. */
  readonly changed: readonly string[];
  /** The hashes of the uncertified posts that had a row, and have none now. They may still come. */
  readonly absent: readonly string[];
  /** Whether posts above the rows were never shown. */
  readonly hasBuried: boolean;
}

const isSequence = (note: Note): note is Sequence => "posts" in note;
const isInvitation = (note: Note) => note.kind === "invitation";
const changed = (post: PostIdentity): Note => ({ kind: "changed", key: keyOf(post) });
/** One read of a view makes several values of mostly the same notes. */
const idOf = /* @__PURE__ */ memoized((note: Note): string => JSON.stringify(note));
const hashesOf = ({ posts }: Sequence): string[] => posts.map(({ hash }) => hash);

/** Returns what remains of a sequence after these posts, or notes on those that contradict it. */
function compare(sequence: Sequence, posts: readonly PostIdentity[]): Note[] {
  const shown = new Map(sequence.posts.map(({ postId, hash }) => [postId, hash]));
  const his = posts.filter(
    ({ author, postId }) => author === sequence.author && (sequence.kind === "pending" || shown.has(postId)),
  );
  const misplaced = his.slice(0, shown.size).find(({ hash }, index) => hash !== sequence.posts[index]?.hash);
  if (misplaced === undefined)
    return his.length < shown.size ? [{ ...sequence, posts: sequence.posts.slice(his.length) }] : [];
  const replaced = his.filter(({ postId, hash }) => (shown.get(postId) ?? hash) !== hash);
  return [misplaced, ...replaced].map(changed);
}

/** Returns what stays of a note once the pending rows have notes of their own. */
function afterShowing(note: Note, { total, pending }: Tail): Note[] {
  // Another tab may be ahead of this one.
  if (!isSequence(note) || note.start !== total) return [note];
  // A rest of pending posts would claim to be their author's very next ones.
  return compare(note, pending).map((rest) => (rest.kind === "pending" ? note : rest));
}

function sequencesOf(kind: Sequence["kind"], start: number, posts: readonly PostIdentity[]): Sequence[] {
  return [...new Set(posts.map(({ author }) => author))].map((author) => ({
    kind,
    author,
    start,
    posts: posts.filter((post) => post.author === author).map(({ postId, hash }) => ({ postId, hash })),
  }));
}

/** Whether a row of hers was written after the posts above the rows. One that has waited in her outbox can be older than they are. */
function hasAnswerToOlder(rows: Loaded["rows"]): boolean {
  const postsAbove = rows[0]?.entry?.position ?? Infinity;
  const missesOlder = (mark: PostMark): boolean =>
    mark.kind === "unchecked" || (mark.kind === "crossed" && mark.first !== undefined && mark.first <= postsAbove);
  return rows.some(({ mine, marks }) => mine && !marks.some(missesOlder));
}

const byId = (notes: readonly Note[]): Map<string, Note> => new Map(notes.map((note) => [idOf(note), note]));

/** A flood must not make her page forget in silence. So sequences that find no room count as changed. */
function bounded(notes: readonly Note[]): Map<string, Note> {
  const all = [...byId(notes)];
  const changes = all.filter(([, { kind }]) => kind === "changed").slice(0, CHANGED_MAX);
  const kept = new Map([...changes, ...all.filter(([, { kind }]) => kind !== "changed")]);
  if ([...kept.keys()].join().length <= JSON_LENGTH_MAX) return kept;
  const givenUp = ({ author, posts }: Sequence) => posts.slice(0, 1).map((post) => changed({ ...post, author }));
  return bounded(notes.flatMap((note) => (isSequence(note) ? givenUp(note) : note)));
}

/** Each change returns a new value. */
export class Recollection {
  readonly #notes: ReadonlyMap<string, Note>;

  constructor(notes: readonly Note[] = []) {
    this.#notes = bounded(notes);
  }

  /** The form in which it is stored. */
  get notes(): Note[] {
    return [...this.#notes.values()];
  }

  /** The first position that `pass` still needs; `Infinity` if it needs none. */
  get start(): number {
    return Math.min(...this.notes.filter(isSequence).map(({ start }) => start));
  }

  /** The keys of the rows that stand where other posts were shown. */
  get changed(): string[] {
    return this.notes.flatMap((note) => (note.kind === "changed" ? note.key : []));
  }

  /** The hashes of the posts that have had a row, and are not certified yet. */
  get uncertified(): string[] {
    return this.notes.filter(isSequence).flatMap(hashesOf);
  }

  /** Whether `compareFirstPost` has something to compare. */
  get awaitsFirstPost(): boolean {
    return this.notes.some(isInvitation);
  }

  /** Whether posts above the rows were never shown. */
  hasBuried({ rows, buried }: Loaded): boolean {
    if (this.notes.some((note) => note.kind === "buried" && !rows.some(({ hash }) => hash === note.hash))) return true;
    // In an app that marks nothing as read, every old post is unread. Her own post shows that she has been there since.
    return buried !== undefined && !hasAnswerToOlder(rows);
  }

  doubtsAbout(loaded: Loaded): Doubts {
    const present = new Set(loaded.rows.map(({ hash }) => hash));
    const absent = this.uncertified.filter((hash) => !present.has(hash));
    return { changed: this.changed, absent, hasBuried: this.hasBuried(loaded) };
  }

  /** Compares the next certified posts, which begin at `start`. */
  pass(certified: readonly PostIdentity[]): Recollection {
    const { start } = this;
    const end = start + certified.length;
    const passed = this.notes.flatMap((note) =>
      isSequence(note) && note.start < end
        ? compare({ ...note, start: end }, certified.slice(note.start - start))
        : note,
    );
    return new Recollection(passed);
  }

  /** Compares the uncertified rows, and notes them. `pass` must have had all certified posts. */
  show(tail: Tail): Recollection {
    return new Recollection([
      ...this.notes.flatMap((note) => afterShowing(note, tail)),
      ...sequencesOf("pending", tail.total, tail.pending),
      ...sequencesOf("preview", tail.total, tail.preview),
    ]);
  }

  /** Compares the order among authors, by the rules of `interleaving.ts`. */
  compareInterleaving(rows: readonly Row[], { pending, total }: Tail<Row>): Recollection {
    const dangling = danglingOf(rows, pending);
    const notes = this.notes.flatMap((note): Note[] => {
      if (note.kind !== "dangling") return [note];
      const row = rows.findLast(({ hash }) => hash === note.hash);
      if (row && hasInsertionAbove(row, rows, note.total)) return [changed(row)];
      const isOutdated = row?.entry !== undefined || (dangling.get(note.author) ?? note.hash) !== note.hash;
      return isOutdated ? [] : [note];
    });
    for (const [author, hash] of dangling) {
      const isNoted = notes.some((note) => note.kind === "dangling" && note.hash === hash);
      if (!isNoted) notes.push({ kind: "dangling", author, hash, total });
    }
    return new Recollection([...notes, ...misplacedOf(rows, pending).map(changed)]);
  }

  /** Notes the oldest post that is marked as read without a row. Whoever loads an earlier such post also loads this one. */
  bury(hash: string): Recollection {
    if (this.notes.some(({ kind }) => kind === "buried")) return this;
    return new Recollection([...this.notes, { kind: "buried", hash }]);
  }

  /** She has asked for the rows with these hashes, or has read them. It is not enough that some tab has them loaded. */
  reach(hashes: ReadonlySet<string>): Recollection {
    return new Recollection(this.notes.filter((note) => note.kind !== "buried" || !hashes.has(note.hash)));
  }

  /** Notes the excerpt that an invitation shows. Two are enough, because no post can match both. */
  showInvitation(text: string): Recollection {
    if (this.notes.filter(isInvitation).length >= 2) return this;
    return new Recollection([...this.notes, { kind: "invitation", text }]);
  }

  /** Compares an invitation's excerpt with that of the others' first post. */
  compareFirstPost(post: PostIdentity, text: string): Recollection {
    const rest = this.notes.filter((note) => !isInvitation(note) || note.text !== text);
    return new Recollection(rest.map((note) => (isInvitation(note) ? changed(post) : note)));
  }

  /** Forgets what a post of hers has admitted, so that only that one is marked. */
  answer(admitted: Doubts): Recollection {
    const absent = new Set(admitted.absent);
    const isAdmitted = (note: Note): boolean => {
      if (isSequence(note)) return hashesOf(note).some((hash) => absent.has(hash));
      return note.kind === "changed"
        ? admitted.changed.includes(note.key)
        : note.kind === "buried" && admitted.hasBuried;
    };
    return new Recollection(this.notes.filter((note) => !isAdmitted(note)));
  }

  /** A three-way merge: applies to this value what has changed between two others. */
  merge(before: Recollection, after: Recollection): Recollection {
    const kept = [...this.#notes].filter(([id]) => after.#notes.has(id) || !before.#notes.has(id));
    const added = [...after.#notes].filter(([id]) => !before.#notes.has(id));
    return new Recollection([...kept, ...added].map(([, note]) => note));
  }

  /** Whether this value is worth a write in place of the stored one. */
  differsFrom(stored: Recollection): boolean {
    return this.#outline() !== stored.#outline();
  }

  #outline(): string {
    const rounded = (note: Note): Note =>
      isSequence(note) ? { ...note, start: Math.floor(note.start / POSITIONS_PER_WRITE) } : note;
    return this.notes.map(rounded).map(idOf).sort().join();
  }
}
