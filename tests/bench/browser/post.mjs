// What a received post costs a page with its views, against a page that only reads and acknowledges `messages()`.

import assert from "node:assert/strict";
import { isQuick, reportTurns } from "../support/figures.mjs";
import { Peers, textOf } from "./peers.mjs";
import { CONVERSATIONS } from "./start.mjs";

const TURNS = isQuick ? 1 : 3;
const POSTS = isQuick ? 10 : 20;
/** These fill the view's first page. Also, WebAssembly starts unoptimised. */
const WARM_UP_POSTS = isQuick ? 10 : 60;
/** People write with pauses. Without one, a view would read several posts at once, and seem cheaper. */
const PAUSE_MS = 100;

/** Loads the page of a new agent into `tab`. Returns the function that measures one turn. */
async function prepare(browser, machine, tab, { name, bare }) {
  const others = CONVERSATIONS - 1;
  await browser.writeHistory(name, { posts: 2 * others, conversations: others });
  const peers = await Peers.start(machine, name, 1);
  await tab.load({ name, address: peers.address, bare });
  await peers.begin(tab);

  async function receive(count, pauseMs) {
    await peers.post(count, { pauseMs });
    if (bare) return void (await tab.call("hasAcknowledged", peers.posts));
    const { lines, newest } = await tab.call("hasRead", peers.posts);
    assert.deepEqual({ lines, newest }, { lines: CONVERSATIONS, newest: textOf(peers.posts) });
  }

  await tab.call("started");
  await receive(WARM_UP_POSTS);
  return async (isLast) => {
    const title = isLast && `${POSTS} posts ${bare ? "for the bare endpoint" : "with views"}`;
    const { cpuMs } = await browser.measure(title, () => receive(POSTS, PAUSE_MS));
    await tab.call("started");
    assert.equal(await tab.call("unacknowledged"), 0);
    return cpuMs / POSTS;
  };
}

export async function post(browser, machine) {
  await using bareTab = await browser.newTab();
  const bare = await prepare(browser, machine, bareTab, { name: "bare-reader", bare: true });
  await using viewsTab = await browser.newTab();
  const withViews = await prepare(browser, machine, viewsTab, { name: "reader-with-views", bare: false });
  const turns = [];
  while (turns.length < TURNS) {
    const isLast = turns.length === TURNS - 1;
    turns.push([await bare(isLast), await withViews(isLast)]);
  }
  const what = `a received post with its view and a list of ${CONVERSATIONS} open (baseline: the bare endpoint)`;
  reportTurns(what, turns, "ms of CPU", 1.25);
}
