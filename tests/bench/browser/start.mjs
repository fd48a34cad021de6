// Measures page startup with a long history, compared with a short history or with an earlier build.

import assert from "node:assert/strict";
import { median } from "../../support/counting/budget.mjs";
import { POST_TEXT } from "../../support/long_history.mjs";
import { BUILDS, measureAlternately, reportBuilds } from "../support/builds.mjs";
import { isQuick, reportTurns, reportValue } from "../support/figures.mjs";
import { COMPARED_TURNS } from "../support/limits.mjs";
import { ReadersBrowser } from "./readers_browser.mjs";

export const CONVERSATIONS = Number(process.env.CONCLAVE_BENCH_CONVERSATIONS ?? (isQuick ? 10 : 50));
const FEW_POSTS = 100;
const POSTS = isQuick ? 2_000 : 10_000;
const LARGE_POSTS = isQuick ? 5_000 : 100_000;
const TURNS = isQuick ? 1 : COMPARED_TURNS;
const LARGE_TURNS = isQuick ? 1 : 3;

/** The maximum number of conversations in a list's first snapshot, and of rows in a view's first snapshot. */
const FIRST_SUMMARIES = 25;
const FIRST_ROWS = 50;

/** An agent whose store is prefilled with a generated history. */
class Reader {
  #browser;
  #app;
  #posts;
  #conversations;

  static async create(browser, posts, conversations) {
    const reader = new Reader();
    const name = `reader-${posts}-in-${conversations}`;
    const [address] = await browser.writeHistory(name, { posts, conversations });
    reader.#browser = browser;
    reader.#app = { name, address };
    reader.#posts = posts;
    reader.#conversations = conversations;
    // The endpoint did not write these rows itself, so its first start verifies them in full. That start also warms the
    // HTTP cache.
    await reader.start();
    return reader;
  }

  toString() {
    const where = this.#conversations === 1 ? "one conversation" : `${this.#conversations} conversations`;
    return `${this.#posts.toLocaleString("en")} posts in ${where}`;
  }

  /**
   * Loads the page in a new tab and measures its startup. With `isLast`, also checks that a post can be sent. Earlier
   * starts skip that check, because nobody would certify the post.
   */
  async start({ isLast = false, ...page } = {}) {
    await using tab = await this.#browser.newTab();
    const title = isLast && `a start with ${this}`;
    const started = await this.#browser.measure(title, async () => {
      await tab.load({ ...this.#app, ...page });
      const ended = await tab.call("started");
      const first = await tab.call("firstShown");
      return { first, ended, ms: first.ms, endedMs: ended.ms };
    });
    const each = this.#posts / this.#conversations;
    for (const { rows, posts, newest, unread } of [started.first, started.ended])
      assert.deepEqual(
        { rows, posts, newest, unread },
        { rows: Math.min(each, FIRST_ROWS), posts: each, newest: POST_TEXT, unread: 0 },
      );
    const { lines } = started.first;
    assert.ok(lines >= Math.min(this.#conversations, FIRST_SUMMARIES), `the list has ${lines} lines`);
    assert.equal(started.ended.lines, this.#conversations);
    if (isLast) await tab.call("send", "a post that leaves");
    return started;
  }
}

export async function measureStart(machine) {
  await using browser = await ReadersBrowser.launch(machine.url);
  const baselines = [
    await Reader.create(browser, FEW_POSTS, 1),
    await Reader.create(browser, FEW_POSTS, CONVERSATIONS),
  ];
  const reader = await Reader.create(browser, POSTS, CONVERSATIONS);
  const verified = await reader.start({ options: { verifyAll: true } });
  const turns = [];
  while (turns.length < TURNS) {
    const isLast = turns.length === TURNS - 1;
    const short = [];
    for (const baseline of baselines) short.push(await baseline.start({ isLast }));
    turns.push({ short, late: await reader.start({ late: true }), long: await reader.start({ isLast }) });
  }
  for (const [what, field, unit, goal] of [
    ["until list and conversation show", "ms", "ms", 1.5],
    ["until the start has ended and a post can be sent", "cpuMs", "ms of CPU", 2.5],
  ]) {
    for (const [index, baseline] of baselines.entries()) {
      const pairs = turns.map(({ short, long }) => [short[index][field], long[field]]);
      reportTurns(`${what}: ${reader} (baseline: ${baseline})`, pairs, unit, goal);
    }
  }
  const ends = turns.map(({ late, long }) => [late.endedMs, long.endedMs]);
  reportTurns(
    `until the start has ended and a post can be sent: ${reader} (baseline: a start that shows nothing before its end)`,
    ends,
    "ms",
  );
  reportValue(`until list and conversation show with \`verifyAll\`: ${reader}`, Math.round(verified.ms), "ms");
}

/**
 * Compares the startup of two builds. Both open the same store, so the earlier build must be able to read what the
 * current one writes.
 */
export async function compareStarts(machine) {
  await using browser = await ReadersBrowser.launch(machine.url, { builds: BUILDS });
  const reader = await Reader.create(browser, POSTS, CONVERSATIONS);
  // Load the earlier build once to warm the HTTP cache, which so far holds only the current build.
  await reader.start({ build: BUILDS[0] });
  const turns = await measureAlternately(TURNS, BUILDS, (build) => reader.start({ build }));
  const ended = `until the start has ended and a post can be sent: ${reader}`;
  reportBuilds(`until list and conversation show: ${reader}`, turns, ({ ms }) => ms, "ms");
  reportBuilds(ended, turns, ({ endedMs }) => endedMs, "ms");
  reportBuilds(ended, turns, ({ cpuMs }) => cpuMs, "ms of CPU");
  const options = { verifyAll: true };
  const verified = await measureAlternately(TURNS, BUILDS, (build) => reader.start({ build, options }));
  reportBuilds(`until list and conversation show with \`verifyAll\`: ${reader}`, verified, ({ ms }) => ms, "ms");
}

export async function measureLargeStart(machine) {
  await using browser = await ReadersBrowser.launch(machine.url);
  const reader = await Reader.create(browser, LARGE_POSTS, CONVERSATIONS);
  const starts = [];
  while (starts.length < LARGE_TURNS) starts.push(await reader.start({ isLast: starts.length === LARGE_TURNS - 1 }));
  const middle = (field) => Math.round(median(starts.map((one) => one[field])));
  reportValue(`until list and conversation show: ${reader}`, middle("ms"), "ms");
  reportValue(`until the start has ended and a post can be sent: ${reader}`, middle("endedMs"), "ms");
  reportValue(`until the start has ended and a post can be sent: ${reader}`, middle("cpuMs"), "ms of CPU");
  reportValue(`peak memory of the page's process in a start with ${reader}`, middle("peakMib"), "MiB");
}
