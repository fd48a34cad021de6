// Turns a conversation's recent posts into the messages that the model reads. Start at `readTurns`.

import {
  contentText,
  type Endpoint,
  type FilePart,
  type Message,
  type Post,
  readContent,
  readFiles,
} from "@conclave/client";
import type { ModelMessage } from "ai";
import { proposedItem, readChoice } from "./orders.ts";
import type { Pictures } from "./pictures.ts";
import { byteLength, truncate } from "./utf8.ts";

/**
 * The limits on how much history the model reads in addition to the message that it is answering. They count UTF-8
 * bytes, which track tokens far better than characters do: 10,000 bytes are roughly 2,500 tokens of English, and more
 * in other scripts, but never over 10,000. Long posts are truncated so that they do not crowd out the rest.
 */
const HISTORY_MAX = { posts: 30, bytes: 10_000, bytesPerPost: 4_000 };

/** The reply sent when the provider rejects a prompt. */
export const REJECTED = 'Sorry, the model did not accept that request. Please rephrase it, or press "New chat".';

/** One exchange: the posts that the agent answered together, and its reply. The last turn has no reply yet. */
export interface Turn {
  text: string;
  files: FilePart[];
  /** The agent's reply. `item` is set if the reply proposes an order. */
  reply?: { text: string; item: string | undefined };
}

/** Returns whether this is the post that the page's "New chat" button sends. */
export const isNewChat = ({ content }: Post) => contentText(content) === "New chat";

/**
 * Reads the most recent posts and splits them around `message`. `before` contains the earlier posts by any author, and
 * `later` the subsequent posts by the same author.
 */
export async function readAround(endpoint: Endpoint, message: Message): Promise<{ before: Post[]; later: Post[] }> {
  const { entries } = await endpoint.history(message.address, { last: HISTORY_MAX.posts });
  const index = entries.findIndex(({ hash }) => hash === message.hash);
  // The index is -1 if the message is older than all the posts read.
  const later = entries.slice(index + 1).filter(({ author }) => author === message.author);
  return { before: entries.slice(0, Math.max(index, 0)), later };
}

/**
 * Returns whether the answer to this later post will also cover its author's earlier posts. That is true of every post
 * except a Yes or No on a proposal card.
 */
export const supersedes = (later: Post) => !readChoice(later);

/**
 * Returns the conversation up to `message` as a list of turns. The model must not see later posts, because the reply's
 * signed context states that the agent had only read this far.
 */
export async function readTurns(endpoint: Endpoint, before: Post[], message: Message): Promise<Turn[]> {
  const turns: Turn[] = [];
  let posts: Post[] = [];
  for (const post of before.slice(before.findLastIndex(isNewChat) + 1)) {
    if (post.author === endpoint.address) continue;
    posts.push(post);
    // Unlike the history, `findSent` also finds replies that are not yet certified.
    const sent = await endpoint.findSent(message.address, post.hash);
    if (!sent) continue;
    const reply = { text: shorten(readContent(sent.content).text), item: proposedItem(sent) };
    // Leave out turns that the provider rejected, or it would reject every later prompt too.
    if (reply.text !== REJECTED) turns.push({ ...turnOf(posts, message), reply });
    posts = [];
  }
  // The posts that are still unanswered count as history too, and take priority because they are the newest.
  const budget = new HistoryBudget();
  const unanswered = budget.takeNewest(posts, (post) => turnOf([post], message).text);
  const answered = budget.takeNewest(turns, ({ text, reply }) => text + (reply?.text ?? ""));
  return [...answered, turnOf([...unanswered, message], message)];
}

function turnOf(posts: Post[], message: Message): Turn {
  // `contentText` marks hidden characters, and describes each file in a sentence.
  const texts = posts.map((post) =>
    post === message ? contentText(post.content) : shorten(contentText(post.content)),
  );
  return { text: texts.join("\n\n"), files: posts.flatMap(({ content }) => readFiles(content)) };
}

function shorten(text: string): string {
  const start = truncate(text, HISTORY_MAX.bytesPerPost);
  return start === text ? text : `${start} […]`;
}

class HistoryBudget {
  #bytesLeft = HISTORY_MAX.bytes;

  /** Returns the last items whose text fits into the budget. Once one does not fit, later calls return nothing. */
  takeNewest<T>(items: T[], textOf: (item: T) => string): T[] {
    const lastLeftOut = items.findLastIndex((item) => {
      this.#bytesLeft -= byteLength(textOf(item));
      return this.#bytesLeft < 0;
    });
    return items.slice(lastLeftOut + 1);
  }
}

/** Converts turns into model messages with alternating roles, which some models require. */
export function toMessages(turns: Turn[], pictures: Pictures): ModelMessage[] {
  return turns.flatMap((turn, index) => [userMessage(turn, pictures), ...replyMessages(turn, index)]);
}

function userMessage({ text, files }: Turn, pictures: Pictures): ModelMessage {
  const images = files.flatMap((file) => {
    const data = pictures.get(file);
    return data ? [{ type: "file" as const, data, mediaType: file.type }] : [];
  });
  const note = images.length < files.length ? "\n(You cannot open the files that are not included here.)" : "";
  return { role: "user", content: [{ type: "text", text: text + note }, ...images] };
}

/**
 * Converts a turn's reply into model messages. A proposal is represented as the tool call that produced it, because the
 * model would imitate a plain-text version instead of calling the tool.
 */
function replyMessages({ reply }: Turn, index: number): ModelMessage[] {
  if (!reply) return [];
  const text: ModelMessage = { role: "assistant", content: reply.text };
  if (reply.item === undefined) return [text];
  const call = { toolName: "propose_order", toolCallId: `call${String(index).padStart(5, "0")}` };
  const output = { type: "text" as const, value: "The app has asked the user to confirm." };
  return [
    { role: "assistant", content: [{ type: "tool-call", ...call, input: { item: reply.item } }] },
    { role: "tool", content: [{ type: "tool-result", ...call, output }] },
    text,
  ];
}
