// Measures the cost of receiving a post in two pages: one with `<Chat>` and a conversation list, and a bare one that
// only reads and acknowledges `messages()`.
// - `measureBurst` measures CPU time during a burst of posts.
// - `measureHumanPace` measures CPU time in a long chat at a human pace.
// - `measureCallCounts` counts browser API calls. It is a separate run, because counting adds overhead.
// - `measureTyping` counts the transactions that save a draft.

import assert from "node:assert/strict";
import { until } from "../../support/until.mjs";
import { loginToken } from "../../support/users.mjs";
import { BUILDS, CURRENT, measureAlternately, isComparison, reportBuilds } from "../support/builds.mjs";
import { isQuick, reportCount, reportTurns } from "../support/figures.mjs";
import { COMPARED_TURNS } from "../support/limits.mjs";
import { waitUntilQuiet } from "../support/quiet.mjs";
import { formatCallCounts, KINDS } from "./call_counts.mjs";
import { Peers, postText } from "./peers.mjs";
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
/**
 * The budget for restyled elements per post. A post should restyle just its own row and its entry in the list, however
 * long the chat is.
 */
const RESTYLED_MAX = 150;

/** The number of conversations that `<ConversationList>` renders until more are requested. */
const SUMMARIES_MAX = 25;

const COUNTED_POSTS = isQuick ? 4 : 10;
const COUNTED_CONVERSATIONS = 3;

/**
 * The budgets for browser API calls per post. The number of write transactions can vary by one. Posted messages have no
 * budget, because React and the worker post one whenever they yield, which happens more often on a slow machine.
 */
const BUDGETS = { chat: { readonly: 0, readwrite: 6, request: 0 }, bare: { readonly: 0, readwrite: 5, request: 0 } };

/**
 * The simulated typing. The page schedules the keystrokes itself, so that they span 7.8 seconds even on a busy machine.
 */
const TYPING = { characters: 40, pauseMs: 200 };
/**
 * The budget for commits while typing. A draft is saved at the first keystroke and then every two seconds, which makes
 * five commits, and the budget allows one extra.
 */
const TYPING_COMMITS_MAX = 6;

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

  /**
   * Receives `COUNTED_POSTS` posts and returns the browser API calls made for each. Each post is sent after the
   * previous one has been fully processed, so no two posts share a call.
   */
  async count() {
    await this.receive(2);
    // Opening the endpoint makes calls of every kind. Checking for them proves that the counter works, so a count of 0
    // below can be trusted.
    const kinds = (await this.#tab.takeCalls()).map(({ kind }) => kind);
    assert.deepEqual(new Set(kinds), new Set(Object.keys(KINDS)));
    const posts = [];
    while (posts.length < COUNTED_POSTS) {
      await this.receive(1);
      posts.push(await this.#tab.takeCalls());
    }
    console.error(`the calls for a post in ${this.name}:\n${formatCallCounts(posts.flat(), COUNTED_POSTS)}`);
    return posts;
  }

  /** Types into the message field, and returns the calls that the browser makes until the draft is saved. */
  async countTyping() {
    await waitUntilQuiet();
    await this.#tab.takeCalls();
    await this.#tab.call("typeAtPace", TYPING);
    await until("the draft to be saved", () => this.#tab.call("hasSavedDraft"));
    await waitUntilQuiet();
    return this.#tab.takeCalls();
  }
}

/** Gives each reader a conversation with each of `count` other users. */
async function fillLists(url, readers, count) {
  const { Endpoint, withContext } = await import("../../../target/client-package/dist/node.js");
  for (let index = 0; index < count; index += 1) {
    // Use a unique storage name, because an in-memory store lives as long as the process and each benchmark part uses a
    // different deployment.
    const place = { store: ":memory:", storageName: crypto.randomUUID() };
    const writer = await Endpoint.open({ url, credential: await loginToken(`writer-${index}`), ...place });
    const content = withContext(postText(0), { at: await writer.checkedNow(), after: null });
    await Promise.all(readers.map((reader) => reader.accept(writer.address)));
    await Promise.all(readers.map((reader) => writer.send(reader.address, content)));
    await writer.settled({ quietMs: 0 });
    await writer.close();
  }
}

/**
 * Opens a `{ bare, chat }` pair of readers for each build. Each build gets its own browser, so that it is not charged
 * for another build's timers. Disposing of `stack` closes the browsers.
 */
async function openReaders(stack, machine, { conversations, isCounted }) {
  const sides = [];
  for (const build of BUILDS) {
    const browser = stack.use(await ReadersBrowser.launch(machine.url, { builds: [build], isCounted }));
    const open = (kind) => Reader.open(machine, browser, build, kind);
    sides.push({ bare: await open("bare"), chat: await open("chat") });
  }
  const readers = sides.flatMap(Object.values);
  await fillLists(machine.url, readers, conversations - 1);
  await Promise.all(readers.map((reader) => reader.begin(conversations)));
  return sides;
}

const BARE_TITLE = "a received post in the bare endpoint";
const chatTitle = (conversations) => `a received post with a login, \`<Chat>\` and a list of ${conversations}`;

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
  const sides = await openReaders(stack, machine, { conversations: CONVERSATIONS });
  await Promise.all(sides.flatMap(Object.values).map((reader) => reader.receive(WARM_UP_POSTS)));
  await reportTimes(sides, BURST, { chatRow: chatTitle(CONVERSATIONS), bareRow: BARE_TITLE, goal: 1.25 });
}

export async function measureHumanPace(machine) {
  await using stack = new AsyncDisposableStack();
  const sides = await openReaders(stack, machine, { conversations: CONVERSATIONS });
  await Promise.all(sides.flatMap(Object.values).map((reader) => reader.growTo(LONG_CHAT_ROWS)));
  const chatRow = `a received post at a human pace, with a list of ${CONVERSATIONS} and ${LONG_CHAT_ROWS} rows in \`<Chat>\``;
  await reportTimes(sides, HUMAN_PACE, { chatRow, bareRow: `${BARE_TITLE} at a human pace`, goal: 2 });
  const counted = await measureAlternately(1, sides, ({ chat }) => chat.countRestyled(HUMAN_PACE));
  reportBuilds(chatRow, counted, (elements) => elements, "restyled elements", { budget: RESTYLED_MAX });
}

export async function measureCallCounts(machine) {
  await using stack = new AsyncDisposableStack();
  const sides = await openReaders(stack, machine, { conversations: COUNTED_CONVERSATIONS, isCounted: true });
  for (const [page, what] of Object.entries({ chat: chatTitle(COUNTED_CONVERSATIONS), bare: BARE_TITLE })) {
    const builds = [];
    for (const side of sides) builds.push(await side[page].count());
    const turns = Array.from({ length: COUNTED_POSTS }, (_, index) => builds.map((posts) => posts[index]));
    for (const [kind, unit] of Object.entries(KINDS))
      reportBuilds(what, turns, (calls) => calls.filter((call) => call.kind === kind).length, unit, {
        budget: BUDGETS[page][kind],
      });
  }
}

export async function measureTyping(machine) {
  await using browser = await ReadersBrowser.launch(machine.url, { isCounted: true });
  const reader = await Reader.open(machine, browser, CURRENT, "chat");
  await reader.begin(1);
  const calls = await reader.countTyping();
  console.error(`the calls for typing:\n${formatCallCounts(calls, 1)}`);
  const commits = calls.filter(({ kind }) => kind === "readwrite").length;
  reportCount(`typing ${TYPING.characters} characters in \`<Chat>\`, five a second`, commits, KINDS.readwrite, {
    budget: TYPING_COMMITS_MAX,
  });
}
