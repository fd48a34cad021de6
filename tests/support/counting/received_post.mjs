// Counts the browser API calls of a page that receives a post. Decision 0017 explains why each call is needed.

/** @import { Tab } from "./tab.mjs" */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../until.mjs";
import { KINDS } from "./call_counts.mjs";
import { waitUntilQuiet } from "./quiet.mjs";
import { openUser, postText, sendAsPerson } from "./users.mjs";

/** The number of conversations in the reader's list. */
export const CONVERSATIONS = 3;

/**
 * The budgets for the median post, in the page with `<Chat>` and a conversation list and in the bare endpoint. A
 * budget of 0 applies to every post. The number of write transactions can vary by one. The chat needs four messages
 * fewer if the post is certified before it appears, because it is then marked as read only once.
 * @type {Record<"chat" | "bare", Record<keyof typeof KINDS, number>>}
 */
export const RECEIVED_POST_BUDGETS = {
  chat: { message: 16, readonly: 0, readwrite: 7, request: 0, broadcast: 0, lock: 0, content: 2 },
  bare: { message: 14, readonly: 0, readwrite: 6, request: 0, broadcast: 0, lock: 0, content: 2 },
};

/** The pause between two checkpoints, which `waitUntilQuiet` would mistake for the end of the work. */
const CHECKPOINT_PAUSE_MS = 1_000;

/**
 * Gives the user in `tab` `CONVERSATIONS` conversations, then sends `count` posts to one of them and returns the calls
 * made for each. Each post is sent after the previous one has been fully processed, so no two posts share a call. The
 * tab must have just loaded a counted chat page.
 * @param {Tab} tab @param {{ url: string, isBare: boolean, count: number }} options
 */
export async function countReceivedPosts(tab, { url, isBare, count }) {
  const reader = await tab.call("address");
  let posts = 0;
  const openAuthor = async () => {
    const author = await openUser(url, crypto.randomUUID());
    await tab.call("accept", author.address);
    await sendAsPerson(author, reader, postText((posts += 1)));
    return author;
  };
  const waitUntilRead = () => until("the post to be read", () => tab.call("hasRead", postText(posts)));

  while (posts < CONVERSATIONS - 1) await (await openAuthor()).close();
  await using author = await openAuthor();
  if (!isBare) await until("the conversation's line", () => tab.call("select", author.address));
  await waitUntilRead();
  const takeCallsAfterPause = async () => {
    await waitUntilQuiet();
    await sleep(CHECKPOINT_PAUSE_MS);
    await waitUntilQuiet();
    return tab.takeCalls();
  };
  const receive = async () => {
    await sendAsPerson(author, reader, postText((posts += 1)));
    await waitUntilRead();
    return takeCallsAfterPause();
  };

  // Opening the endpoint makes calls of every kind. Checking for them proves that the counter works, so that a count of
  // 0 can be trusted.
  assert.deepEqual(new Set((await receive()).map(({ kind }) => kind)), new Set(Object.keys(KINDS)));
  await until("the first posts' checkpoints", async () => (await takeCallsAfterPause()).length === 0);
  const calls = [];
  while (calls.length < count) calls.push(await receive());
  return calls;
}
