/**
 * Prepares a file's posts for a reader, and marks those that could be misread. Start at `reportMessages`.
 *
 * A context is its author's word. So a mark speaks only about its own post, and never says that an author saw another.
 */
import { compile } from "../api/ask/schema.js";
import { markedJson } from "../content/hidden.js";
import { readContent } from "../content/read.js";
import { shownParts, timeText } from "../content/text.js";
import { disguisesOf } from "./disguises.js";
import { namesText } from "./names.js";
/** How far two clocks may differ before the report warns. */
export const TIME_GAP_MS_MAX = 300_000;
/** A message that is quoted above its reply is shortened to this many characters. */
const QUOTE_LENGTH_MAX = 400;
/** The posts of a file, in order. */
class Sequence {
  #posts = [];
  #byHash = new Map();
  #lastOf = new Map();
  /** The position of the last post that is no answer, refusal or note. */
  #lastFree = -1;
  /** Adds the next post. */
  add(post, name) {
    const { position, author, hash } = post;
    const before = this.#posts.at(-1);
    const row = before?.post.author === author ? before.row : { first: position, last: position };
    row.last = position;
    const previousOwn = this.#lastOf.get(author) ?? -1;
    const followsOnlyResponses = this.#lastFree <= previousOwn;
    const placed = { ...readContent(post.content), post, name, previousOwn, followsOnlyResponses, row };
    this.#posts.push(placed);
    this.#lastOf.set(author, position);
    if ((placed.response ?? placed.note) === undefined) this.#lastFree = position;
    // An author can have one post certified twice. The first is the one that others may have answered.
    if (!this.#byHash.has(hash)) this.#byHash.set(hash, placed);
    return placed;
  }
  /** The post with this hash, among those added so far. No post can contain its own hash. */
  named(hash) {
    return this.#byHash.get(hash ?? "");
  }
  at(position) {
    return this.#posts[position];
  }
  /** The positions of the first and the last post of other members between the position `after` and a post. */
  othersBetween(after, { post, row }) {
    const [next, last] = [this.#posts[after + 1], row.first - 1];
    if (next === undefined || last <= after) return undefined;
    return [next.post.author === post.author ? next.row.last + 1 : after + 1, last];
  }
}
/** Marks a post that another member's post may have overtaken. */
function overtaking(placed, earlier) {
  const { context, question, response, note, post, previousOwn } = placed;
  // A note has no words that could be read as a reply to another post.
  if (note !== undefined) return undefined;
  if (context === undefined) {
    // A post that is slipped in before a reply leaves two of its author's posts where the reader expects one.
    const before = earlier.at(post.position - 1);
    if (before === undefined || before.post.author === post.author) return undefined;
    const meant = earlier.named(response?.question)?.post.position ?? before.previousOwn;
    if (meant <= previousOwn || meant === before.post.position) return undefined;
    return `May have been written before message ${post.position}, as a reply to message ${meant + 1}. It does not say which.`;
  }
  // A program that has just started asks like this. Only responses may stand above it: they are shown with their own questions.
  if (question !== undefined && context.after === null && placed.followsOnlyResponses) return undefined;
  const shown = earlier.named(context.after);
  if (context.after !== null && shown === undefined)
    return `${placed.name} says that it followed a message which is not before it in this file.`;
  const [first, last] = earlier.othersBetween(shown?.post.position ?? -1, placed) ?? [];
  if (first === undefined || last === undefined) return undefined;
  const more = last > first ? ` So it is also older than the others' messages up to ${last + 1}.` : "";
  return `Written before message ${first + 1}.${more} That is ${placed.name}'s own word.`;
}
/** Marks a reply whose target is missing or is no question, and an answer that the asker's program refuses. */
function strayReply({ context, response }, earlier) {
  const targets = new Set([response?.question, context?.replyTo].filter((hash) => hash !== undefined));
  const target = earlier.named([...targets][0]);
  if (targets.size === 0) return undefined;
  if (targets.size > 1) return "Names two different messages as the one that it answers.";
  if (target === undefined) return "Answers a message which is not before it in this file.";
  if (response !== undefined && target.question === undefined)
    return `Answers message ${target.post.position + 1}, which is not a valid question.`;
  if (response?.kind === "answer" && compile(target.question?.answers)(response.value, "") !== undefined)
    return `Does not have the form that message ${target.post.position + 1} asked for, so a program takes it for no answer.`;
  return undefined;
}
/** Compares an author's time only with the server's and its own, because another member's clock proves nothing against the author. */
function impossibleTime({ context, post, previousOwn }, earlier, result) {
  if (context === undefined) return undefined;
  const registered = result.members.find(({ agent }) => agent === post.author)?.issuedAt;
  if (registered !== undefined && Date.parse(registered) - context.at > TIME_GAP_MS_MAX)
    return "Its time is wrong: the server issued its author's name only later.";
  const dated = result.verified ? result.existedBefore : undefined;
  if (dated !== undefined && context.at - Date.parse(dated) > TIME_GAP_MS_MAX)
    return "Its time is wrong: the server dated this file earlier.";
  if ((earlier.at(previousOwn)?.context?.at ?? 0) - context.at > TIME_GAP_MS_MAX)
    return `Its time is earlier than the one that its author gave for message ${previousOwn + 1}.`;
  return undefined;
}
function writtenText({ at, copyOf }) {
  const copy = copyOf === undefined ? "" : `, as a copy of a message to ${markedJson(copyOf)}`;
  return `Written on ${timeText(at)}${copy}, by its author's word.`;
}
function quote(target, { number, parts }) {
  const words = parts.filter(({ kind }) => kind !== "sentence" || target.response !== undefined);
  const characters = [...words.map(({ text }) => text).join("\n")];
  const warning = characters.length > QUOTE_LENGTH_MAX ? ". It is shortened here, so read all of it" : "";
  return {
    title: `In reply to message ${number}, from ${target.name}${warning}`,
    text: characters.slice(0, QUOTE_LENGTH_MAX).join("") + (warning && "…"),
  };
}
/** Returns the verified posts of a file, with their marks. */
export function reportMessages(result) {
  const sequence = new Sequence();
  const messages = [];
  /** The first response of each author to each question. */
  const responses = new Map();
  for (const post of result.posts) {
    const placed = sequence.add(post, namesText([{ agent: post.author }], result.members));
    const { context, response } = placed;
    const key = `${post.author} ${response?.question}`;
    if (response !== undefined && !responses.has(key)) responses.set(key, placed);
    const first = responses.get(key) ?? placed;
    const changed =
      JSON.stringify(first.response) !== JSON.stringify(response) &&
      `${placed.name} answered the same question differently in message ${first.post.position + 1}.`;
    const marksOf = (topic, ...texts) => texts.flatMap((text) => (text ? [{ topic, text }] : []));
    const target = sequence.named(response?.question ?? context?.replyTo);
    const quoted = target && messages[target.post.position];
    messages.push({
      number: post.position + 1,
      author: placed.name,
      written: context && writtenText(context),
      repliesTo: target && quoted && quote(target, quoted),
      parts: shownParts(placed),
      marks: [
        ...marksOf("order", overtaking(placed, sequence), strayReply(placed, sequence), changed),
        ...marksOf("wording", ...disguisesOf(post.content, placed), impossibleTime(placed, sequence, result)),
      ],
      signers: `Signed by ${namesText(post.actionSigners, result.members)}. Stored by ${namesText(post.durabilitySigners, result.members)}.`,
    });
  }
  return messages;
}
