// Turns a conversation's recent posts into the messages that the model reads. Start at `readTurns`.

import { contentText, type Endpoint, type Message, type Post, readContent, readFiles } from "@conclave/client";
import type { ModelMessage, UserContent } from "ai";
import { proposedItem, readChoice } from "./orders.ts";
import type { Pictures } from "./pictures.ts";

/** The model reads at most this many posts and characters. 10,000 characters of English fit a context of 4,096 tokens. */
const HISTORY_MAX = { posts: 30, characters: 10_000 };

/** The reply to a prompt that the provider has refused. */
export const REJECTED = 'Sorry, the model did not accept that request. Please rephrase it, or press "New chat".';

/** The posts that the agent has answered together, and that answer. The last turn has no answer yet. */
export interface Turn {
  posts: Post[];
  reply?: Pick<Post, "content">;
}

/** Whether this is the post that the page's "New chat" button sends. */
export const isNewChat = ({ content }: Post) => contentText(content) === "New chat";

/** Splits the most recent posts into those before `message` and those after it. */
async function readAround(endpoint: Endpoint, message: Message) {
  const { entries } = await endpoint.history(message.address, { last: HISTORY_MAX.posts });
  const index = entries.findIndex(({ hash }) => hash === message.hash);
  // The index is -1 if the message is older than all of them.
  return { before: entries.slice(0, Math.max(index, 0)), after: entries.slice(index + 1) };
}

/** Whether the author has written again, so that the answer to the later post will cover both. A card's Yes or No does not count. */
export async function isSuperseded(endpoint: Endpoint, message: Message): Promise<boolean> {
  const { after } = await readAround(endpoint, message);
  return after.some((post) => post.author === message.author && !readChoice(post));
}

/**
 * Returns the conversation up to `message`. The model must not read later posts, because the reply's signed context says
 * that the agent had seen only this far.
 */
export async function readTurns(endpoint: Endpoint, message: Message): Promise<Turn[]> {
  const { before } = await readAround(endpoint, message);
  const turns: Turn[] = [];
  let posts: Post[] = [];
  for (const post of relevant(before, message)) {
    if (post.author === endpoint.address) continue;
    posts.push(post);
    // Unlike the history, this also finds a reply that is not certified yet.
    const reply = await endpoint.findSent(message.address, post.hash);
    if (!reply) continue;
    // A refused post would get every later prompt refused too.
    if (contentText(reply.content) !== REJECTED) turns.push({ posts, reply });
    posts = [];
  }
  return [...turns, { posts: [...posts, message] }];
}

/** Returns the posts since the last "New chat", without the oldest ones if they are too long. */
function relevant(before: readonly Post[], message: Message): Post[] {
  let characters = contentText(message.content).length;
  const lastIgnored = before.findLastIndex((post) => {
    characters += contentText(post.content).length;
    return isNewChat(post) || characters > HISTORY_MAX.characters;
  });
  return before.slice(lastIgnored + 1);
}

export const filesOf = (turns: Turn[]) =>
  turns.flatMap(({ posts }) => posts.flatMap((post) => readFiles(post.content)));

/** Returns messages whose roles alternate, which some models require. */
export function toMessages(turns: Turn[], pictures: Pictures): ModelMessage[] {
  return turns.flatMap(({ posts, reply }, index): ModelMessage[] => [
    { role: "user", content: userContent(posts, pictures) },
    ...(reply ? replyMessages(reply, index) : []),
  ]);
}

function userContent(posts: Post[], pictures: Pictures): UserContent {
  // `contentText` marks hidden characters, and describes each file in a sentence.
  const text = posts.map(({ content }) => contentText(content)).join("\n\n");
  const files = new Map(filesOf([{ posts }]).map((file) => [file.digest, file]));
  const images = [...files.values()].flatMap(({ digest, type }) => {
    const data = pictures.get(digest);
    return data ? [{ type: "file" as const, data, mediaType: type }] : [];
  });
  const note = images.length < files.size ? "\n(You cannot open the files that are not included here.)" : "";
  return [{ type: "text", text: text + note }, ...images];
}

/** A proposal is shown to the model as the tool call that caused it. If it were text, the model would imitate that text. */
function replyMessages(reply: Pick<Post, "content">, index: number): ModelMessage[] {
  const text: ModelMessage = { role: "assistant", content: readContent(reply.content).text };
  const item = proposedItem(reply);
  if (item === undefined) return [text];
  const call = { toolName: "propose_order", toolCallId: `call${String(index).padStart(5, "0")}` };
  const output = { type: "text" as const, value: "The app has asked the user to confirm." };
  return [
    { role: "assistant", content: [{ type: "tool-call", ...call, input: { item } }] },
    { role: "tool", content: [{ type: "tool-result", ...call, output }] },
    text,
  ];
}
