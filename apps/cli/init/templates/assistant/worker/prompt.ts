// Turns a conversation's recent posts into the messages that the model reads. Start at `readTurns`.

import {
  type Address,
  contentText,
  type Endpoint,
  type FilePart,
  type HistoryEntry,
  type Message,
  type Post,
  readContent,
  readFiles,
} from "@conclave/client";
import { checkAuthor, type Proposal, readChoice, readProposal } from "@conclave/client/app";
import type { ModelMessage } from "ai";
import { toToolName } from "./model.ts";
import type { PictureBytesByFile } from "./pictures.ts";
import { byteLength, truncate } from "./utf8.ts";
import { PRESS_A_BUTTON } from "./wording.ts";

/**
 * The limits on how much history the model reads in addition to the message that it is answering. They count UTF-8
 * bytes, because a token is at least one byte in any script, so the history fits into a context of 8,192 tokens with
 * room to spare. Long posts are truncated so that they do not crowd out the rest. Raise these for a larger context.
 */
const HISTORY_MAX = { posts: 30, bytes: 6_000, bytesPerPost: 2_800 };

/**
 * The replies to a message that the model was not allowed to answer. Such turns are left out of later prompts, which
 * the provider might otherwise reject too.
 */
export const REFUSALS = {
  rejected: 'Sorry, the model did not accept that request. Please rephrase it, or press "New chat".',
  unavailable: "Sorry, the assistant is unavailable at the moment. Please try again later.",
  dailyLimit: "You have reached today's limit of messages. You can write again after midnight UTC.",
};

/** Ends every answer while a proposal is open. It is left out of prompts, so that the model does not imitate it. */
export const STILL_OPEN =
  "\n\n[The open proposal has not been carried out. Nothing happens until you press Yes on its card.]";

/** The tool's result for a proposal that the user has not answered. */
const UNANSWERED = JSON.stringify({ button: null, outcome: "No button was pressed, so nothing has happened." });

/**
 * The text that follows a tool's result, because some models reject a user's message directly after one. It is true
 * whatever the result, so it does no harm if the model imitates it.
 */
const AFTER_RESULT = "Only the buttons on a card can confirm an action.";

/** One exchange: the posts that the agent answered together, and its reply. The last turn has no reply yet. */
export interface Turn {
  text: string;
  files: FilePart[];
  /** The agent's reply. If it is a `proposal`, then `text` says what has become of that proposal. */
  reply?: { text: string; proposal?: Proposal };
}

/** Returns whether this is the post that the page's "New chat" button sends. */
export const isNewChat = ({ content }: Post) => contentText(content) === "New chat";

/** Returns whether the last turn is just a typed "yes" or "no" that follows an unanswered proposal. */
export function isTypedYesOrNo(turns: Turn[]): boolean {
  const previous = turns.findLast(({ reply }) => reply && reply.text !== PRESS_A_BUTTON)?.reply;
  return previous?.text === UNANSWERED && /^\s*(yes|no)[\s.!]*$/i.test(turns.at(-1)?.text ?? "");
}

/**
 * Reads the most recent posts and splits them around `message`. `before` contains the earlier posts by any author, and
 * `later` the subsequent posts by the same author.
 */
export async function readPostsAround(
  endpoint: Endpoint,
  message: Message,
): Promise<{ before: HistoryEntry[]; later: Post[] }> {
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
export const supersedesEarlierPosts = (later: Post) => !readChoice(later);

/**
 * Returns the conversation up to `message` as a list of turns. The model must not see later posts, because the reply's
 * signed context states that the agent had only read this far.
 */
export async function readTurns(endpoint: Endpoint, entries: HistoryEntry[], message: Message): Promise<Turn[]> {
  const before = await withoutFailedAuthors(endpoint, entries, message);
  const turns: Turn[] = [];
  let posts: Post[] = [];
  for (const post of before.slice(before.findLastIndex(isNewChat) + 1)) {
    // A pressed button and its outcome appear only in a tool's result. If they appeared as the user's and the model's
    // own words, the model would answer a typed "Yes" by claiming to have acted.
    if (post.author === endpoint.address || readChoice(post)) continue;
    posts.push(post);
    // Unlike the history, `findSent` also finds replies that are not yet certified.
    const sent = await endpoint.findSent(message.address, post.hash);
    if (!sent) continue;
    const proposal = readProposal(sent);
    const text = proposal
      ? await readProposalResult(endpoint, message.address, before, post)
      : readContent(sent.content).text.replaceAll(STILL_OPEN, "");
    const reply = { text: shorten(text), proposal };
    if (!Object.values(REFUSALS).includes(reply.text)) turns.push(toAnsweredTurn(posts, message, reply));
    posts = [];
  }
  // The posts that are still unanswered count as history too, and take priority because they are the newest.
  const budget = new HistoryBudget();
  const unanswered = budget.takeNewest(posts, (post) => toTurn([post], message).text);
  const answered = budget.takeNewest(turns, ({ text, reply }) => text + (reply?.text ?? "") + proposalJson(reply));
  return [...answered, toTurn([...unanswered, message], message)];
}

/**
 * Leaves out the posts of a group's retired or suspended members, which could otherwise instruct the model. The author
 * of `message` has just been checked, so a direct conversation needs no lookup.
 */
async function withoutFailedAuthors(endpoint: Endpoint, entries: HistoryEntry[], message: Message): Promise<Post[]> {
  const posts: Post[] = [];
  for (const entry of entries) {
    const check = entry.author === message.author ? undefined : await checkAuthor(endpoint, message.address, entry);
    if (!check || (check.device === "ok" && !check.isUnconfirmed)) posts.push(entry);
  }
  return posts;
}

/**
 * Describes the buttons that were pressed on the proposal that answers `request`, and what the app did about them. Each
 * press is a line of JSON, because a small model repeats a sentence such as "The user pressed Yes" as its own answer.
 */
async function readProposalResult(endpoint: Endpoint, address: Address, posts: Post[], request: Post): Promise<string> {
  const findProposal = ({ hash }: Post) =>
    posts.find(
      (post) =>
        post.author === endpoint.address && readContent(post.content).context?.replyTo === hash && readProposal(post),
    );
  let proposal = findProposal(request);
  const presses: object[] = [];
  for (const post of posts) {
    const choice = readChoice(post);
    if (!choice || choice.replyTo !== proposal?.hash || post.author !== request.author) continue;
    const reply = await endpoint.findSent(address, post.hash);
    // The app asks again if a Yes cannot get a clean receipt. Only the answer to the new card counts.
    if (reply && readProposal(reply)) {
      proposal = findProposal(post);
      continue;
    }
    const outcome = reply ? readContent(reply.content).text : "The app is still working on it.";
    presses.push({ button: choice.isYes ? "Yes" : "No", isFinal: true, outcome });
  }
  return presses.map((press) => JSON.stringify(press)).join("\n") || UNANSWERED;
}

const proposalJson = (reply: Turn["reply"]) => (reply?.proposal ? JSON.stringify(reply.proposal) : "");

function toTurn(posts: Post[], message: Message): Turn {
  // `contentText` marks hidden characters, and describes each file in a sentence.
  const texts = posts.map((post) =>
    post === message ? contentText(post.content) : shorten(contentText(post.content)),
  );
  return { text: texts.join("\n\n"), files: posts.flatMap(({ content }) => readFiles(content)) };
}

/** Shortens the posts' joined text too, because a turn that exceeds the budget would leave the model no history. */
function toAnsweredTurn(posts: Post[], message: Message, reply: Turn["reply"]): Turn {
  const { text, files } = toTurn(posts, message);
  return { text: shorten(text), files, reply };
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
export function toMessages(turns: Turn[], pictures: PictureBytesByFile): ModelMessage[] {
  return turns.flatMap((turn, index) => [userMessage(turn, pictures), ...replyMessages(turn, index)]);
}

function userMessage({ text, files }: Turn, pictures: PictureBytesByFile): ModelMessage {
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
  const { text, proposal } = reply;
  if (!proposal) return [{ role: "assistant", content: text }];
  const call = { toolName: toToolName(proposal.action), toolCallId: `call${String(index).padStart(5, "0")}` };
  return [
    { role: "assistant", content: [{ type: "tool-call", ...call, input: proposal.terms }] },
    { role: "tool", content: [{ type: "tool-result", ...call, output: { type: "text", value: text } }] },
    { role: "assistant", content: AFTER_RESULT },
  ];
}
