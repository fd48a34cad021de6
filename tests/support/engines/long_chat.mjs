// Tests a `<Chat>` with more posts than it draws, in any engine. The browser skips the posts that are far from the
// viewport, and the user must not be able to tell. The tests share one page, and each continues where the previous one
// stopped.

/** @import { Tab } from "./engine.js" */
/** @import { Endpoint } from "@conclave/client" */
import assert from "node:assert/strict";
import { test } from "node:test";
import { makeProject } from "../project.mjs";
import { serveReactApp } from "../react_app.mjs";
import { until } from "../until.mjs";

/** Enough posts for a first page with two groups of rows, and for an older page. */
const POSTS = 42;
const ROWS_PER_PAGE = 40;
/** The first post of the first page, and the first that is unread when the chat opens. */
const FIRST = POSTS - ROWS_PER_PAGE + 1;
/** The post that has a card. It is in the first page's first group. */
const CARD = FIRST + 1;

/** @param {string} url */
const appOf = (url) => `import { Chat, ConclaveProvider, useConversation } from "@conclave/client/react";
  import { useState } from "react";
  import { createRoot } from "react-dom/client";
  import { LIMITS } from "./node_modules/@conclave/client/dist/rules/view_limits.js";
  LIMITS.rowsPerPage = ${ROWS_PER_PAGE};
  window.errors = [];
  addEventListener("error", ({ message }) => errors.push(message));
  window.rendered = new Set();
  const labels = { postNumber: (number) => (rendered.add(number), "#" + number) };
  function Counter() {
    const [count, setCount] = useState(0);
    return <button onClick={() => setCount(count + 1)}>Pressed {count}</button>;
  }
  const renderData = () => <Counter />;
  function App() {
    window.view = useConversation("agent:peer");
    const [hasChat, setHasChat] = useState(false);
    window.showChat = () => setHasChat(true);
    return hasChat && <Chat address="agent:peer" labels={labels} renderData={renderData} />;
  }
  createRoot(host).render(<ConclaveProvider url="${url}" name="long-reader"><App /></ConclaveProvider>);`;

/** Names for the scripts that run in the page. `post` finds a post by its number. */
const PRELUDE = `const log = document.querySelector("[role=log]");
  const posts = [...document.querySelectorAll(".conclave-post")];
  const post = (number) => posts.find(({ textContent }) => textContent.includes("Post " + number + "."));
  const topOf = (number) => post(number).getBoundingClientRect().top - log.getBoundingClientRect().top;
  const isOnScreen = (number) => topOf(number) > -2 && topOf(number) < log.clientHeight;
  const isSkipped = (one) => !one.checkVisibility({ contentVisibilityAuto: true });
  const button = (text) => [...document.querySelectorAll("button")].find((one) => one.textContent.includes(text));
  const press = (key) => document.activeElement.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true }));`;

/**
 * Defines the tests. The functions in `suite` are called only once the suite has started.
 * @param {{ openTab: (url: string) => Promise<Tab>, url: () => string, peer: () => Endpoint }} suite
 */
export function defineLongChatTests({ openTab, url, peer }) {
  test("a long chat", async (context) => {
    const project = makeProject();
    const html = '<div id="host" style="width: 600px; height: 360px"></div>';
    const site = await serveReactApp(project, { html, jsx: appOf(url()) });
    const tab = await openTab(site.url);
    context.after(async () => {
      await Promise.all([tab.close(), site.stop()]);
      project.remove();
    });

    /** Runs `code` in the page and returns its last value. @param {string} code */
    // oxlint-disable-next-line no-eval -- A tab evaluates only functions, which could not use the prelude's names.
    const inPage = (code) => tab.evaluate((source) => (0, eval)(source), `{ ${PRELUDE} ${code} }`);
    const waitFor = (/** @type {string} */ code) => until(code, () => inPage(code));
    const waitForFrames = () =>
      tab.evaluate(async () => {
        for (let frame = 0; frame < 4; frame++) await new Promise(requestAnimationFrame);
      });
    const act = (/** @type {string} */ code) => inPage(`${code}; 0`).then(waitForFrames);

    let written = 0;
    function write() {
      /** @type {{ type: "text", text: string }} */
      const text = { type: "text", text: `Post ${++written}. ${"Some words that wrap. ".repeat(14)}` };
      return peer().send("agent:long-reader", written === CARD ? [text, { type: "data", value: 1 }] : [text]);
    }
    const waitForWritten = () => waitFor(`view.rows.at(-1)?.entry?.position === ${written - 1}`).then(waitForFrames);

    await until("the reader to register", () => peer().isRegistered("agent:long-reader"));
    await write();
    await waitForWritten();
    await act("view.accept()");
    while (written < POSTS) await write();
    await waitForWritten();
    await waitFor(`view.unread === ${POSTS} && view.rows.length === ${POSTS}`);
    await inPage(`view.markRead(view.rows.slice(0, ${FIRST - 1}))`);
    await inPage("view.openAt()");
    await waitFor(`view.unread === ${ROWS_PER_PAGE} && view.rows.length === ${ROWS_PER_PAGE}`);
    await act("showChat()");
    await waitFor(`posts.length === ${ROWS_PER_PAGE} && isOnScreen(${FIRST}) && !view.rows[0].isUnread`);
    const canSkip = await inPage(`"onbeforematch" in log`);
    /** Scrolls from the post `FIRST` to the end, and waits until its group is skipped. */
    async function scrollToEnd() {
      // A group is not skipped if it has the focus or the selection when it leaves the screen.
      await act(`log.focus(); getSelection().removeAllRanges(); log.scrollTop += topOf(${FIRST})`);
      await act("log.scrollTop = log.scrollHeight");
      if (canSkip) await waitFor(`isSkipped(post(${CARD}))`);
    }

    await context.test("posts that the user has jumped past stay unread until they have been on screen", async () => {
      await act(`log.focus(); press("End")`);
      await waitFor(`!view.rows.at(-1).isUnread && button("Show them") !== undefined`);
      await scrollToEnd();
      // The chat relies on a first report for every post that it observes, even a skipped one.
      const observe = `new IntersectionObserver(([entry]) => (window.report ??= entry)).observe(post(${CARD}))`;
      await act(observe);
      assert.equal(await inPage("report.isIntersecting"), false);
      const missed = FIRST + (await inPage("view.rows.findIndex((row) => row.isUnread)"));
      assert.ok(missed <= FIRST + 2, `post ${missed - 1} counts as seen`);
      await act(`button("Show them").click()`);
      await waitFor(`isOnScreen(${missed}) && !view.rows[${missed - FIRST}].isUnread`);
      await inPage("view.markRead()");
    });

    await context.test("a new post renders only itself and the one before, and distant posts are skipped", async () => {
      await scrollToEnd();
      await act("rendered.clear()");
      await write();
      await waitForWritten();
      await waitFor("view.unread === 0");
      assert.deepEqual(await inPage("[...rendered].sort()"), [written - 1, written]);
      if (canSkip) assert.equal(await inPage("posts.filter(isSkipped).length"), 32);
    });

    await context.test("the height stays the same during scrolling, also after a change of width", async () => {
      await act(`host.style.width = "340px"`);
      await scrollToEnd();
      const height = await inPage("log.scrollHeight");
      await act("log.scrollTop = 0");
      assert.equal(await inPage("log.scrollHeight"), height);
    });

    await context.test("older posts keep the position, a card's state, the focus and the selection", async () => {
      const read = `[button("Pressed").textContent, document.activeElement === button("Pressed"),
        String(getSelection())]`;
      await act(`button("Pressed").click(); button("Pressed").focus({ preventScroll: true });
        getSelection().selectAllChildren(post(${CARD + 1}).querySelector(".conclave-post-text"))`);
      const [before, top] = await inPage(`[${read}, topOf(${CARD})]`);
      await act(`view.loadOlder()`);
      await waitFor(`posts.length === ${written}`);
      await waitForFrames();
      assert.ok(Math.abs((await inPage(`topOf(${CARD})`)) - top) <= 2);
      await act("log.scrollTop = log.scrollHeight");
      await write();
      await waitForWritten();
      assert.deepEqual(await inPage(read), before);
      assert.deepEqual(before.slice(0, 2), ["Pressed 1", true]);
    });

    await context.test("a selection and the browser's search include the skipped posts", async () => {
      await scrollToEnd();
      await act(`getSelection().setBaseAndExtent(post(1), 0, post(${written}), post(${written}).childNodes.length)`);
      assert.equal(await inPage(String.raw`String(getSelection()).match(/Post \d+\./g).length`), written);
      await scrollToEnd();
      await act(`find("Post ${CARD}.", true, false, true)`);
      assert.equal(await inPage("String(getSelection())"), `Post ${CARD}.`);
    });

    await context.test("a quotation leads to a skipped post, and the arrow keys cross into another group", async () => {
      await scrollToEnd();
      await inPage(`view.send("Post ${++written}.", { replyTo: view.rows[${FIRST - 1}] }).then(() => {})`);
      await waitForWritten();
      await scrollToEnd();
      await act(`log.querySelector(".conclave-quote > button").click()`);
      const hasReached = (/** @type {number} */ number) =>
        inPage(`isOnScreen(${number}) && post(${number}).contains(document.activeElement)`);
      assert.equal(await hasReached(FIRST), true);
      assert.equal(await inPage(`post(${FIRST}).parentNode === post(${FIRST - 1}).parentNode`), false);
      await act(`press("ArrowUp")`);
      assert.equal(await hasReached(FIRST - 1), true);
      assert.deepEqual(await inPage("errors"), []);
    });
  });
}
