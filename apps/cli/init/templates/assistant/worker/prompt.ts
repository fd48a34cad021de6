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

/**
 * How much history the model reads, in addition to the message that it answers. 10,000 characters of English fit into a
 * context of 4,096 tokens. A long post is shortened, so that it does not push all others out.
 */
const HISTORY_MAX = { posts: 30, characters: 10_000, charactersPerPost: 4_000 };

/** The reply to a prompt that the provider has refused. */
export const REJECTED = 'Sorry, the model did not accept that request. Please rephrase it, or press "New chat".';

/** The posts that the agent has answered together, and its reply. The last turn has no reply yet. */
export interface Turn {
  text: string;
  files: FilePart[];
  /** `item` is set if the reply is a proposal. */
  reply?: { text: string; item: string | undefined };
}

/** Whether this is the post that the page's "New chat" button sends. */
export const isNewChat = ({ content }: Post) => contentText(content) === "New chat";

/** Reads the most recent posts: all those `before` the message, and those that its author has written `later`. */
export async function readAround(endpoint: Endpoint, message: Message): Promise<{ before: Post[]; later: Post[] }> {
  const { entries } = await endpoint.history(message.address, { last: HISTORY_MAX.posts });
  const index = entries.findIndex(({ hash }) => hash === message.hash);
  // The index is -1 if the message is older than all of them.
  const later = entries.slice(index + 1).filter(({ author }) => author === message.author);
  return { before: entries.slice(0, Math.max(index, 0)), later };
}

/** Whether the answer to this later post will cover its author's earlier ones too. A card's Yes or No does not. */
export const supersedes = (later: Post) => !readChoice(later);

/**
 * Returns the conversation up to `message`. The model must not read later posts, because the reply's signed context says
 * that the agent had seen only this far.
 */
export async function readTurns(endpoint: Endpoint, before: Post[], message: Message): Promise<Turn[]> {
  const turns: Turn[] = [];
  let posts: Post[] = [];
  for (const post of before.slice(before.findLastIndex(isNewChat) + 1)) {
    if (post.author === endpoint.address) continue;
    posts.push(post);
    // Unlike the history, this also finds a reply that is not certified yet.
    const sent = await endpoint.findSent(message.address, post.hash);
    if (!sent) continue;
    const reply = { text: shorten(readContent(sent.content).text), item: proposedItem(sent) };
    // A refused post would get every later prompt refused too.
    if (reply.text !== REJECTED) turns.push({ ...turnOf(posts, message), reply });
    posts = [];
  }
  return [...newestThatFit(turns), turnOf([...posts, message], message)];
}

function turnOf(posts: Post[], message: Message): Turn {
  // `contentText` marks hidden characters, and describes each file in a sentence.
  const texts = posts.map((post) =>
    post === message ? contentText(post.content) : shorten(contentText(post.content)),
  );
  return { text: texts.join("\n\n"), files: posts.flatMap(({ content }) => readFiles(content)) };
}

function shorten(text: string): string {
  const { charactersPerPost } = HISTORY_MAX;
  return text.length > charactersPerPost ? `${text.slice(0, charactersPerPost).toWellFormed()} […]` : text;
}

function newestThatFit(turns: Turn[]): Turn[] {
  let characters = 0;
  const lastLeftOut = turns.findLastIndex(({ text, reply }) => {
    characters += text.length + (reply?.text.length ?? 0);
    return characters > HISTORY_MAX.characters;
  });
  return turns.slice(lastLeftOut + 1);
}

/** Returns messages whose roles alternate, which some models require. */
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

/** A proposal is shown to the model as the tool call that caused it. If it were text, the model would imitate that text. */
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
