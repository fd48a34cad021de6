// Measures what a stranger's hostile posts cost a page with the conversation list and `<Chat>`. The stranger announces
// the posts while the reader is offline, and then disconnects.

import { waitUntilQuiet } from "../../support/counting/quiet.mjs";
import { HOSTILE_POSTS } from "../../support/hostile_texts.mjs";
import { until } from "../../support/until.mjs";
import { loginToken } from "../../support/users.mjs";
import { isQuick, reportValue } from "../support/figures.mjs";
import { ReadersBrowser } from "./readers_browser.mjs";

const POSTS = 40;
const GOAL_MS = 50;
/**
 * The kinds of hostile posts that are slowest for the browser's layout, for the client's text checks, and for React.
 */
const KINDS = ["numbers after a mark", "just within the budget", "parts", "files"];

async function announce(url, name, reader, content) {
  const { Endpoint } = await import("../../../target/client-package/dist/node.js");
  const place = { store: ":memory:", storageName: crypto.randomUUID() };
  await using stranger = await Endpoint.open({ url, credential: await loginToken(name), ...place });
  for (let count = 0; count < POSTS; count += 1) await stranger.send(reader, content, { until: "stored" });
  await stranger.settled();
  return stranger.address;
}

export async function measureHostileTexts(machine) {
  await using browser = await ReadersBrowser.launch(machine.url);
  for (const [index, kind] of KINDS.slice(0, isQuick ? 1 : undefined).entries()) {
    const app = { page: "chat", token: await loginToken(`reader-${index}`) };
    await using tab = await browser.newTab();
    await tab.load(app);
    const reader = await tab.call("address");
    await tab.call("close");
    const stranger = await announce(machine.url, `stranger-${index}`, reader, HOSTILE_POSTS[kind]);
    const isListed = async () => (await tab.call("unread")) === POSTS;
    await tab.load(app);
    await until("the stranger's posts", isListed);
    await tab.call("close");

    async function report(place, isShown) {
      await until(place, isShown);
      await waitUntilQuiet();
      const tasks = await tab.call("takeLongTasks");
      const what = `${place} with ${POSTS} hostile posts (${kind})`;
      const sum = tasks.reduce((total, ms) => total + ms, 0);
      reportValue(`long tasks of ${what}, for each post`, Math.round(sum / POSTS), "ms", GOAL_MS);
      reportValue(`the longest task of ${what}; 0 if none takes 50 ms`, Math.max(0, ...tasks), "ms");
    }
    await tab.load(app);
    await report("the list", isListed);
    await tab.call("select", stranger);
    await report("the chat", async () => (await tab.call("posts")) === POSTS);
  }
}
