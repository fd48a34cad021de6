/**
 * The certified order is not always the order in which people wrote. This file formats the posts of an exported history for its report, and
 * adds a warning, or *mark*, to each that could be misread. An example is a "yes" that was written before the post above it. Start at
 * `reportMessages`.
 *
 * The checks use each post's *context*: the time and the last seen post that its author claims. Nobody verifies that claim. So a
 * mark never blames one member on another's word, and never says that an author saw a post.
 */
import { type ContentReading, readContent } from "../rules/content/read.js";
import { type ShownPart, shownParts, timeText } from "../rules/content/text.js";
import type { HistoryEntry } from "../rules/types.js";
import type { ExportVerification } from "./verify.js";
import { type DatedPost, dateMarks } from "./dates.js";
import { disguisesOf } from "./disguises.js";
import { namesText } from "./names.js";

/** A reason why a message could be misread. */
export interface Mark {
  /** The finding that it weakens. */
  readonly topic: "order" | "dates" | "wording";
  /** Whole sentences, which quote nothing from the post. */
  readonly text: string;
}

/** A post, in the words that the page and the commands show. */
export interface ReportedMessage {
  /** Counts from 1. */
  readonly number: number;
  /** The author's name, or the user of a device. */
  readonly author: string;
  /** A sentence with the time that the author claims; `undefined` for a post without a context. */
  readonly written: string | undefined;
  /** The earlier message that this one answers: a line that names it, and its words. */
  readonly repliesTo: { readonly title: string; readonly text: string } | undefined;
  readonly parts: readonly ShownPart[];
  readonly marks: readonly Mark[];
  /** A sentence with the members that signed and stored it. */
  readonly signers: string;
}

/** A message that is quoted above its reply is shortened to this many characters. */
const QUOTE_LENGTH_MAX = 400;

/** A post, with what the rules need to know about its neighbours. Positions count from 0, and -1 is before the first post. */
interface IndexedPost extends ContentReading {
  readonly post: HistoryEntry;
  /** The author, as the report names it. */
  readonly name: string;
  /** The position of the same author's previous post. */
  readonly previousOwn: number;
  /** The posts of this author that stand in a row with this one. */
  readonly row: { readonly first: number; last: number };
}

/** The posts of a file, in order. */
class Sequence {
  readonly #posts: IndexedPost[] = [];
  readonly #byHash = new Map<string, IndexedPost>();
  readonly #lastOf = new Map<string, number>();

  /** Adds the next post. */
  add(post: HistoryEntry, name: string): IndexedPost {
    const { position, author, hash } = post;
    const before = this.#posts.at(-1);
    const row = before?.post.author === author ? before.row : { first: position, last: position };
    row.last = position;
    const previousOwn = this.#lastOf.get(author) ?? -1;
    const indexed = { ...readContent(post.content), post, name, previousOwn, row };
    this.#posts.push(indexed);
    this.#lastOf.set(author, position);
    // An author can have one post certified twice. The first is the one that others may have answered.
    if (!this.#byHash.has(hash)) this.#byHash.set(hash, indexed);
    return indexed;
  }

  /** The post with this hash, among those added so far. No post can contain its own hash. */
  named(hash: string | null | undefined): IndexedPost | undefined {
    return this.#byHash.get(hash ?? "");
  }

  at(position: number): IndexedPost | undefined {
    return this.#posts[position];
  }

  /** The positions of the first and the last post of other members between the position `after` and a post. */
  othersBetween(after: number, { post, row }: IndexedPost): readonly [first: number, last: number] | undefined {
    const next = this.#posts[after + 1];
    const last = row.first - 1;
    if (next === undefined || last <= after) return undefined;
    return [next.post.author === post.author ? next.row.last + 1 : after + 1, last];
  }
}

/** Marks a post that another member's post may have overtaken. */
function overtaking(indexed: IndexedPost, earlier: Sequence): string | undefined {
  const { context, post, previousOwn } = indexed;
  if (context === undefined) {
    // A post that is slipped in before a reply leaves two of its author's posts where the reader expects one.
    const before = earlier.at(post.position - 1);
    if (before === undefined || before.post.author === post.author) return undefined;
    const meant = before.previousOwn;
    if (meant <= previousOwn) return undefined;
    return `May have been written before message ${post.position}, as a reply to message ${meant + 1}. It does not say which.`;
  }
  const shown = earlier.named(context.after);
  if (context.after !== null && shown === undefined)
    return `${indexed.name} says that it followed a message which is not before it in this file.`;
  const [first, last] = earlier.othersBetween(shown?.post.position ?? -1, indexed) ?? [];
  if (first === undefined || last === undefined) return undefined;
  const more = last > first ? ` So it is also older than the others' messages up to ${last + 1}.` : "";
  return `Written before message ${first + 1}.${more} That is ${indexed.name}'s own word.`;
}

/** Quotes a message above its reply. */
function quote({ number, author, parts }: ReportedMessage): ReportedMessage["repliesTo"] {
  const characters = [...parts.map(({ text }) => text).join("\n")];
  const warning = characters.length > QUOTE_LENGTH_MAX ? ". It is shortened here, so read all of it" : "";
  return {
    title: `In reply to message ${number}, from ${author}${warning}`,
    text: characters.slice(0, QUOTE_LENGTH_MAX).join("") + (warning && "…"),
  };
}

/** Returns the verified posts of a file, with their marks. */
export function reportMessages(result: ExportVerification): ReportedMessage[] {
  const sequence = new Sequence();
  const messages: ReportedMessage[] = [];
  const dated: DatedPost[] = [];
  for (const post of result.posts) {
    const indexed = sequence.add(post, namesText([{ agent: post.author }], result.members));
    const { context } = indexed;
    const marksOf = (topic: Mark["topic"], ...texts: (string | false | undefined)[]): Mark[] =>
      texts.flatMap((text) => (text ? [{ topic, text }] : []));
    const target = sequence.named(context?.replyTo);
    const quoted = target && messages[target.post.position];
    const isStray = context?.replyTo !== undefined && target === undefined;
    const follows = [sequence.named(context?.after), target].flatMap((named) => named?.post.position ?? []);
    dated.push({ post, context, follows });
    messages.push({
      number: post.position + 1,
      author: indexed.name,
      written: context && `Its author dates it ${timeText(context.at)}, which is not proven.`,
      repliesTo: quoted && quote(quoted),
      parts: shownParts(indexed),
      marks: [
        ...marksOf(
          "order",
          overtaking(indexed, sequence),
          isStray && "Answers a message which is not before it in this file.",
        ),
        ...marksOf("wording", ...disguisesOf(post.content, indexed)),
      ],
      signers: `Signed by ${namesText(post.actionSigners, result.members)}. Stored by ${namesText(post.durabilitySigners, result.members)}.`,
    });
  }
  // A later post can contradict an earlier one's date.
  const dates = dateMarks(dated, result);
  return messages.map((message) => {
    const text = dates.get(message.number - 1);
    return text === undefined ? message : { ...message, marks: [...message.marks, { topic: "dates", text }] };
  });
}
