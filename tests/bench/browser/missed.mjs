// Measures how long a returning member waits to see the newest of the posts sent while it was offline.

import assert from "node:assert/strict";
import { median } from "../../support/counting/budget.mjs";
import { postText } from "../../support/counting/users.mjs";
import { BUILDS, isComparison, measureAlternately, reportBuilds } from "../support/builds.mjs";
import { isQuick, reportTurns, reportValue } from "../support/figures.mjs";
import { COMPARED_TURNS } from "../support/limits.mjs";
import { Peers } from "./peers.mjs";
import { ReadersBrowser } from "./readers_browser.mjs";

const MISSED_POSTS = Number(process.env.CONCLAVE_BENCH_POSTS ?? (isQuick ? 30 : 300));
const TURNS = isQuick ? 1 : isComparison ? COMPARED_TURNS : 2;
/** Enough posts to fill a view's first page, so that the baseline shows the same number of rows in every turn. */
const EARLIER_POSTS = 50;

/**
 * Starts a conversation of `size` members, one of whom runs `build` in a page. Returns a function that sends `count`
 * posts while that page is closed, and measures its next start.
 */
async function prepareReturn(size, build, browser, machine) {
  const name = `${build.name}-returner-of-${size}`;
  const peers = await Peers.start(machine, name, size - 1);
  const app = { name, build, address: peers.address };
  {
    await using tab = await browser.newTab();
    await tab.load(app);
    await peers.begin(tab);
    await peers.post(EARLIER_POSTS - peers.posts);
    await tab.call("hasRead", peers.posts);
  }

  return async (count, title) => {
    // With two members, a post cannot be certified while the reader is offline.
    await peers.post(count, { until: size === 2 ? "stored" : "certified" });
    await peers.settled();
    await using tab = await browser.newTab();
    const newest = postText(peers.posts);
    const result = await browser.measure(title, async () => {
      await tab.load({ ...app, newest });
      return { shown: await tab.call("firstShown"), read: await tab.call("hasRead", peers.posts) };
    });
    assert.deepEqual([result.shown.newest, result.read.newest], [newest, newest]);
    // Let all pending work finish, so that none of it is counted in the next start.
    await peers.settled();
    await tab.call("started");
    assert.equal(await tab.call("unacknowledged"), 0);
    return result;
  };
}

/** Compares the builds' returns after the missed posts that `what` describes. */
async function compareReturns(what, returns) {
  const turns = await measureAlternately(TURNS, returns, (returnAfter) => returnAfter(MISSED_POSTS));
  reportBuilds(`until the newest of ${what} shows`, turns, ({ shown }) => shown.ms, "ms");
  reportBuilds(`until all ${what} show as certified and read`, turns, ({ read }) => read.ms, "ms");
}

/** Compares a return after the missed posts that `what` describes with a return after none. */
async function measureReturns(what, [returnAfter]) {
  const turns = [];
  while (turns.length < TURNS) {
    // Discard the first start after many posts, which may have extra records to verify. Using it as the baseline would
    // make the ratio look better than it is.
    await returnAfter(0);
    turns.push([await returnAfter(0), await returnAfter(MISSED_POSTS, turns.length === TURNS - 1 && what)]);
  }
  const pairs = turns.map((turn) => turn.map(({ shown }) => shown.ms));
  reportTurns(`until the newest of ${what} shows (baseline: a start with none missed)`, pairs, "ms", 2);
  const reads = turns.map(([, { read }]) => read);
  reportValue(`until all ${what} show as certified and read`, Math.round(median(reads.map(({ ms }) => ms))), "ms");
  reportValue(
    `the page's longest task during ${what}; 0 if none takes 50 ms`,
    Math.max(...reads.map(({ longestTaskMs }) => longestTaskMs)),
    "ms",
  );
}

export async function measureMissedPosts(machine) {
  await using browser = await ReadersBrowser.launch(machine.url, { builds: BUILDS });
  for (const size of [4, 2]) {
    const returns = [];
    for (const build of BUILDS) returns.push(await prepareReturn(size, build, browser, machine));
    await (isComparison ? compareReturns : measureReturns)(`${MISSED_POSTS} missed posts of ${size} members`, returns);
    await machine.stopChildren();
  }
}
