// Measures the cost of receiving a post in two pages: one with `<Chat>` and a conversation list, and a bare one that
// only reads and acknowledges `messages()`.
// - `measureBurst` measures CPU time during a burst of posts.
// - `measureHumanPace` measures CPU time in a long chat at a human pace.
// - `measureRowCount` compares a very long chat with that one.
// - `measureCallCounts` counts browser API calls. It is a separate run, because counting adds overhead.

import assert from "node:assert/strict";
import { countOfKind, formatCallCounts, KINDS } from "../../support/counting/call_counts.mjs";
import { waitUntilQuiet } from "../../support/counting/quiet.mjs";
import * as receivedPost from "../../support/counting/received_post.mjs";
import { openUser, postText, sendAsPerson } from "../../support/counting/users.mjs";
import { until } from "../../support/until.mjs";
import { loginToken } from "../../support/users.mjs";
import { BUILDS, CURRENT, measureAlternately, isComparison, reportBuilds } from "../support/builds.mjs";
import { isQuick, reportTurns } from "../support/figures.mjs";
import { COMPARED_TURNS } from "../support/limits.mjs";
import { Peers } from "./peers.mjs";
import { ReadersBrowser } from "./readers_browser.mjs";
import { CONVERSATIONS } from "./start.mjs";

const TURNS = isQuick ? 1 : COMPARED_TURNS;
/**
 * The number of unmeasured posts to send first. They fill the view's first page and warm up the WebAssembly code, which
 * starts out unoptimised.
 */
const WARM_UP_POSTS = isQuick ? 10 : 60;
/**
 * A rapid series of posts. Without the pause, a view would read several posts at once, and each would appear cheaper.
 */
const BURST = { posts: isQuick ? 10 : 15, pauseMs: 100 };
/** The pace of people writing. The pause is long enough that consecutive posts never share a frame or timer. */
const HUMAN_PACE = { posts: 5, pauseMs: 2_000 };
const LONG_CHAT_ROWS = 300;
const VERY_LONG_CHAT_ROWS = isQuick ? 600 : 3_000;
/**
 * The budget for restyled elements per post. A post should restyle just its own row and its entry in the list, however
 * long the chat is.
 */
const RESTYLED_MAX = 150;

/** The number of conversations that `<ConversationList>` renders until more are requested. */
const SUMMARIES_MAX = 25;

const COUNTED_POSTS = isQuick ? 4 : 10;

/** A new user's page, together with the peer who sends posts to that user. */
class Reader {
  #browser;
  #tab;
  #peers;
  #isBare;
  name;
  address;

  static async open(machine, browser, build, kind) {
    const reader = new Reader();
    reader.name = `${build.name}-${kind}`;
    reader.#browser = browser;
    reader.#isBare = kind === "bare";
    reader.#tab = await browser.newTab();
    await reader.#tab.load({ page: "chat", build, token: await loginToken(reader.name), bare: reader.#isBare });
    reader.address = await reader.#tab.call("address");
    reader.#peers = await Peers.startUser(machine, `${reader.name}-peer`, reader.address);
    return reader;
  }

  accept(address) {
    return this.#tab.call("accept", address);
  }

  /**
   * Starts and opens the conversation to be measured. `conversations` is the reader's total number of conversations,
   * including this one.
   */
  async begin(conversations) {
    await this.accept(this.#peers.address);
    await this.#peers.post(1);
    if (this.#isBare) return;
    await until("the new conversation's line", () => this.#tab.call("select", this.#peers.address));
    const lines = Math.min(conversations, SUMMARIES_MAX);
    await until(`a list of ${lines}`, async () => (await this.#tab.call("lines")) === lines);
    // Wait until the first post is marked as read. Otherwise the chat would stay at that post instead of scrolling to
    // new ones.
    await until("the first post to be read", () => this.#tab.call("hasRead", postText(this.#peers.posts)));
  }

  /** Has the peer send `count` posts, and resolves when the browser has finished all work for them. */
  async receive(count, pauseMs) {
    await this.#peers.post(count, { pauseMs });
    await this.#untilRead();
    await waitUntilQuiet();
  }

  /** Receives `posts` posts and returns the mean CPU time per post, in milliseconds. */
  async time({ posts, pauseMs }, isLast) {
    const title = isLast && `${posts} posts for ${this.name}`;
    const { cpuMs } = await this.#browser.measure(title, () => this.receive(posts, pauseMs));
    return cpuMs / posts;
  }

  /**
   * Receives posts until the conversation has `rows` of them, then asserts that the chat, if there is one, shows them
   * all.
   */
  async growTo(rows) {
    // Send small batches, because the chat stops auto-scrolling if more posts arrive at once than fit on the screen.
    while (this.#peers.posts < rows) {
      await this.#peers.post(Math.min(rows - this.#peers.posts, 4));
      await this.#untilRead();
    }
    if (!this.#isBare) assert.equal(await this.#tab.call("posts"), rows);
  }

  /** Returns the number of elements that the browser restyles for one post. */
  async countRestyled({ posts, pauseMs }) {
    return (await this.#browser.countRestyled(() => this.receive(posts, pauseMs))) / posts;
  }

  #untilRead() {
    return until(`${this.name} to read the post`, () => this.#tab.call("hasRead", postText(this.#peers.posts)));
  }
}

/** Gives each reader a conversation with each of `count` other users. */
async function fillLists(url, readers, count) {
  for (let index = 0; index < count; index += 1) {
    const writer = await openUser(url, `writer-${index}`);
    await Promise.all(readers.map((reader) => reader.accept(writer.address)));
    await Promise.all(readers.map((reader) => sendAsPerson(writer, reader.address, postText(0))));
    await writer.settled({ quietMs: 0 });
    await writer.close();
  }
}

/**
 * Opens a `{ bare, chat }` pair of readers for each build. Each build gets its own browser, so that it is not charged
 * for another build's timers. Disposing of `stack` closes the browsers.
 */
async function openReaders(stack, machine) {
  const sides = [];
  for (const build of BUILDS) {
    const browser = stack.use(await ReadersBrowser.launch(machine.url, { builds: [build] }));
    const open = (kind) => Reader.open(machine, browser, build, kind);
    sides.push({ bare: await open("bare"), chat: await open("chat") });
  }
  const readers = sides.flatMap(Object.values);
  await fillLists(machine.url, readers, CONVERSATIONS - 1);
  await Promise.all(readers.map((reader) => reader.begin(CONVERSATIONS)));
  return sides;
}

const BARE_TITLE = "a received post in the bare endpoint";
const chatTitle = (conversations) => `a received post with a login, \`<Chat>\` and a list of ${conversations}`;
const PACED_TITLE = `a received post at a human pace, with a list of ${CONVERSATIONS}`;
const pacedTitle = (rows) => `${PACED_TITLE} and ${rows.toLocaleString("en")} rows in \`<Chat>\``;

/**
 * Measures and reports the CPU time per post at the given `pace`. `goal` applies to the ratio of the chat page to the
 * bare endpoint.
 */
async function reportTimes(sides, pace, { chatRow, bareRow, goal }) {
  const turns = await measureAlternately(TURNS, sides, async ({ bare, chat }, isLast) => ({
    bare: await bare.time(pace, isLast),
    chat: await chat.time(pace, isLast),
  }));
  if (isComparison) {
    reportBuilds(chatRow, turns, ({ chat }) => chat, "ms of CPU");
    reportBuilds(bareRow, turns, ({ bare }) => bare, "ms of CPU");
  } else {
    const pairs = turns.map(([{ bare, chat }]) => [bare, chat]);
    reportTurns(`${chatRow} (baseline: the bare endpoint)`, pairs, "ms of CPU", goal);
  }
}

export async function measureBurst(machine) {
  await using stack = new AsyncDisposableStack();
  const sides = await openReaders(stack, machine);
  await Promise.all(sides.flatMap(Object.values).map((reader) => reader.receive(WARM_UP_POSTS)));
  await reportTimes(sides, BURST, { chatRow: chatTitle(CONVERSATIONS), bareRow: BARE_TITLE, goal: 1.25 });
}

export async function measureHumanPace(machine) {
  await using stack = new AsyncDisposableStack();
  const sides = await openReaders(stack, machine);
  await Promise.all(sides.flatMap(Object.values).map((reader) => reader.growTo(LONG_CHAT_ROWS)));
  const chatRow = pacedTitle(LONG_CHAT_ROWS);
  await reportTimes(sides, HUMAN_PACE, { chatRow, bareRow: `${BARE_TITLE} at a human pace`, goal: 1.5 });
  const counted = await measureAlternately(1, sides, ({ chat }) => chat.countRestyled(HUMAN_PACE));
  reportBuilds(chatRow, counted, (elements) => elements, "restyled elements", { budget: RESTYLED_MAX });
}

export async function measureRowCount(machine) {
  await using stack = new AsyncDisposableStack();
  const lengths = [LONG_CHAT_ROWS, VERY_LONG_CHAT_ROWS];
  const readers = [];
  for (const rows of lengths) {
    // Each chat gets its own browser, so that it is not charged for the other's timers and garbage collection.
    const browser = stack.use(await ReadersBrowser.launch(machine.url));
    readers.push(await Reader.open(machine, browser, CURRENT, `chat-of-${rows}`));
  }
  await fillLists(machine.url, readers, CONVERSATIONS - 1);
  await Promise.all(readers.map((reader) => reader.begin(CONVERSATIONS)));
  await Promise.all(readers.map((reader, index) => reader.growTo(lengths[index])));
  const turns = await measureAlternately(TURNS, readers, (reader, isLast) => reader.time(HUMAN_PACE, isLast));
  reportTurns(`${pacedTitle(VERY_LONG_CHAT_ROWS)} (baseline: ${LONG_CHAT_ROWS} rows)`, turns, "ms of CPU", 1.1);
}

export async function measureCallCounts(machine) {
  await using browser = await ReadersBrowser.launch(machine.url, { builds: BUILDS, isCounted: true });
  for (const [page, what] of Object.entries({ chat: chatTitle(receivedPost.CONVERSATIONS), bare: BARE_TITLE })) {
    const isBare = page === "bare";
    const builds = [];
    for (const build of BUILDS) {
      const name = `${build.name}-${page}`;
      await using tab = await browser.newTab();
      await tab.load({ page: "chat", build, token: await loginToken(name), bare: isBare });
      const posts = await receivedPost.countReceivedPosts(tab, { url: machine.url, isBare, count: COUNTED_POSTS });
      console.error(`the calls for a post in ${name}:\n${formatCallCounts(posts.flat(), COUNTED_POSTS)}`);
      builds.push(posts);
    }
    const turns = Array.from({ length: COUNTED_POSTS }, (_, index) => builds.map((posts) => posts[index]));
    for (const [kind, unit] of Object.entries(KINDS))
      reportBuilds(what, turns, (calls) => countOfKind(calls, kind), unit, {
        budget: receivedPost.RECEIVED_POST_BUDGETS[page][kind],
      });
  }
}
