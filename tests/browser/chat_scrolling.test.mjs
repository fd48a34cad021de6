// Tests the scroll position of a chat embedded in a host page, and which posts count as seen there. The tests share one
// conversation, and each continues where the previous one stopped.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { checkExport } from "../../target/client-package/dist/verify.js";
import { waitForPaint, press, send, waitForCertified } from "../support/chat_page.mjs";
import { PICTURES } from "../support/pictures.mjs";
import { makeProject } from "../support/project.mjs";
import { serveReactApp } from "../support/react_app.mjs";
import { countRestyled } from "../support/restyles.mjs";
import { inBrowser } from "../support/suite.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const PAGE = '<body style="height: 400vh"><div id="host"></div>';
const appOf = (url) => `import { Chat, ConclaveProvider, useConversation, useEndpoint } from "@conclave/client/react";
  import { StrictMode } from "react";
  import { createPortal } from "react-dom";
  import { createRoot } from "react-dom/client";
  import { LIMITS } from "./node_modules/@conclave/client/dist/rules/view_limits.js";
  if (location.search === "?small-pages") LIMITS.rowsPerPage = 1;
  function Probe() {
    window.endpoint = useEndpoint();
    window.view = useConversation("agent:writer");
  }
  const root = createRoot(host);
  const chat = <Chat address="agent:writer" renderData={({ data }) => <button>Pay {data}</button>} />;
  window.render = (hasChat, portal) => root.render(
    <StrictMode><ConclaveProvider url="${url}" name="reader">
      <Probe />
      <div style={{ height: "var(--height, 500px)" }}>{hasChat && chat}</div>
      {portal && createPortal(chat, portal)}
    </ConclaveProvider></StrictMode>,
  );
  render(false);`;

/** A post with these parts is taller than the chat. */
const TWELVE_CARDS = Array.from({ length: 12 }, (_, value) => ({ type: "data", value }));

/** Runs in the page. Returns the distance in pixels from the top of the post list to the post with the given number. */
const topOf = (number) =>
  [...document.querySelectorAll(".conclave-bubble")]
    .find(({ textContent }) => textContent.startsWith(`Post ${number}.`))
    .getBoundingClientRect().top - document.querySelector("[role=log]").getBoundingClientRect().top;

describe("scrolling and read tracking in an embedded chat", () => {
  const suite = inBrowser({ shards: 1, variables: { CONCLAVE_ALLOWED_ORIGINS: "*", CONCLAVE_FILES_ENABLED: "true" } });
  const project = makeProject();
  let site, page, writer;
  let written = 0;

  const inPage = (code) => page.evaluate(`{ const log = document.querySelector("[role=log]"); ${code} }`);
  const waitFor = (code) => until(code, () => inPage(code));
  const act = (code) => inPage(code).then(() => waitForPaint(page));
  const restyle = (css) => act(`host.style.cssText = "width: 700px; transform-origin: 0 0; ${css}"`);
  const unread = () => inPage("view.rows.filter((row) => row.isUnread).map((row) => parseInt(row.text.slice(5)))");
  const isAtEnd = () => inPage("log.scrollHeight - log.clientHeight - log.scrollTop < 2");
  const untilClickable = () => waitFor(`document.querySelector("[data-moved]") === null`);

  /** Sends `count` numbered posts and waits until they are certified and painted. About three of them fill the chat. */
  async function write(count) {
    for (const end = written + count; written < end; )
      await writer.send("agent:reader", `Post ${++written}. ${"Some words that break into lines. ".repeat(7)}`);
    await waitFor(`view.rows.at(-1).text.startsWith("Post ${written}.") && view.rows.at(-1).status === "certified"`);
    await waitForPaint(page);
  }
  async function unmount() {
    await inPage("render(false)");
    await waitFor("log === null");
    // This call changes nothing, but waits for the chat's own pending calls to finish.
    await inPage("view.markRead(view.rows.filter((row) => !row.isUnread))");
    await inPage("view.openAt()");
    await waitForPaint(page);
  }
  async function mount(css) {
    await restyle(css);
    await inPage("render(true)");
    await waitFor(`log?.getAttribute("aria-busy") === "false"`);
    await waitForPaint(page);
  }
  async function assertOpensAt(number) {
    const top = await page.evaluate(topOf, number);
    assert.ok(top > 0 && top < 80, `post ${number} is at ${top}`);
    await until("the first post to be read", async () => !(await unread()).includes(number));
    assert.equal((await unread()).filter((one) => one >= number + 4).length, written - number - 3);
    assert.equal(await inPage("scrollY"), 0);
  }

  before(async () => {
    site = await serveReactApp(project, { html: PAGE, jsx: appOf(suite.deployment.url) });
    writer = await Endpoint.open({ url: suite.deployment.url, name: "writer", store: ":memory:" });
    page = await (await suite.browser.newContext()).newPage();
    page.setDefaultTimeout(DEFAULT_DEADLINE_MS);
    await page.goto(site.url);
    await waitFor("window.endpoint !== undefined && !view.isLoading");
    await inPage(`view.send("Hello").then(() => {})`);
    await waitFor(`view.rows[0]?.status === "certified"`);
    await write(44);
  });
  after(async () => {
    await Promise.all([writer?.close(), site?.stop()]);
    project.remove();
  });

  for (const css of ["transform: scale(1.25)", "transform: scale(0.5)", "zoom: 1.25"])
    test(`the chat opens at the first unread post under ${css}`, async () => {
      await unmount();
      const [first] = await unread();
      await mount(css);
      await assertOpensAt(first);
    });

  for (const css of [
    "display: none",
    "visibility: hidden",
    "opacity: 0",
    "scale: 0 1",
    "margin-top: 200vh",
    "height: 0; overflow: clip",
  ])
    test(`a chat hidden by ${css} marks nothing as read, and opens at the first unread post when shown`, async () => {
      await unmount();
      const before = await unread();
      await mount(css);
      await unmount();
      assert.deepEqual(await unread(), before);
      await mount(css);
      await restyle("");
      await assertOpensAt(before[0]);
    });

  async function marksOf(text) {
    await send(page, text);
    await waitForCertified(page, text);
    return inPage("view.rows.at(-1).marks.map(({ kind }) => kind)");
  }

  test("after a jump to the end, replies are marked crossed until the skipped posts have been viewed", async () => {
    await mount("");
    await page.getByRole("log").press("End");
    await until("the end", isAtEnd);
    assert.deepEqual([await marksOf("Yes"), await marksOf("Yes again")], [["crossed"], ["crossed"]]);
    await press(page, "Show them");
    await page.getByRole("log").hover();
    await waitForPaint(page);
    while (!(await isAtEnd())) {
      const top = await inPage("log.scrollTop");
      await page.mouse.wheel(0, 240);
      // Also check for the end, because the list can reach it without scrolling when the notice disappears.
      await until("the scroll", async () => (await inPage("log.scrollTop")) !== top || isAtEnd());
      await waitForPaint(page);
    }
    await waitFor("view.unread === 0");
    assert.deepEqual(await marksOf("Now I know"), []);
  });

  test("skipped posts can be marked as read only after the user has sent a reply marked crossed", async () => {
    await restyle("display: none");
    await write(9);
    await restyle("");
    await assertOpensAt(written - 8);
    await page.getByRole("button", { name: "new posts" }).click();
    await page.getByText("You have not seen some of the posts above").waitFor();
    assert.equal(await page.getByRole("button", { name: "Mark as read" }).count(), 0);
    assert.deepEqual(await marksOf("Too long"), ["crossed"]);
    await press(page, "Mark as read");
    await waitFor("view.unread === 0");
    assert.deepEqual(await marksOf("Go on"), []);
  });

  test("a tall incoming post counts as read without the chat scrolling to its end", async () => {
    // Render every block, because the browser underestimates the height of those that it has skipped.
    await page.addStyleTag({ content: ".conclave-block { content-visibility: visible !important }" });
    await writer.send("agent:reader", `You owe me 9,000.\n${"News\n".repeat(4_000)}Coffee?`);
    await waitForCertified(page, "Coffee?");
    await waitForPaint(page);
    assert.equal(await isAtEnd(), false);
    await waitFor("view.unread === 0");
    assert.ok(await inPage("log.scrollHeight - log.scrollTop > 100 * log.clientHeight"), "less than 1% is shown");
    assert.deepEqual(await marksOf("Gladly"), []);
  });

  test("a chat only 170px high still shows the last line of the last post", async () => {
    await mount("--height: 170px");
    await act("log.scrollTop = log.scrollHeight");
    const [line, list] = await Promise.all(
      [".conclave-post-text", "[role=log]"].map((one) => page.locator(one).last().boundingBox()),
    );
    assert.ok(line.y + line.height - list.y >= 20);
  });

  const CHANGES = {
    "the window narrows": () => restyle("width: 320px"),
    "the keyboard opens": () => restyle("--height: 300px"),
    "an earlier post grows taller": () =>
      act(`log.querySelector(".conclave-bubble").style.height = log.scrollHeight / 9 + "px"`),
    "the chat receives a post while hidden and reappears at a narrower width": async () => {
      await restyle("display: none");
      await write(1);
      await restyle("width: 500px");
    },
  };
  async function assertStays(number, change) {
    const before = await page.evaluate(topOf, number);
    await change();
    const moved = (await page.evaluate(topOf, number)) - before;
    assert.ok(Math.abs(moved) <= 2, `it has moved by ${moved}`);
  }
  for (const [name, change] of Object.entries(CHANGES))
    test(`the scroll position is preserved, both mid-list and at the end, when ${name}`, async () => {
      await mount("");
      await act(`log.scrollTop += (${topOf})(35) - 20`);
      await assertStays(35, change);
      await assertStays(35, () => restyle(""));
      await act("log.scrollTop = log.scrollHeight");
      await change();
      assert.equal(await isAtEnd(), true);
    });

  test("scrolling measures the layout of at most 16 elements", async () => {
    await inPage(`window.measured = new Set();
      const { getBoundingClientRect } = Element.prototype;
      const { get } = Object.getOwnPropertyDescriptor(HTMLElement.prototype, "offsetTop");
      const counting = (measure) => function () { return measured.add(this), measure.call(this); };
      Element.prototype.getBoundingClientRect = counting(getBoundingClientRect);
      void Object.defineProperty(HTMLElement.prototype, "offsetTop", { get: counting(get) });`);
    await act("log.scrollTop = 10");
    const count = await inPage("measured.size");
    assert.ok(count > 0 && count <= 16, `${count} elements`);
  });

  test("loading older posts preserves the scroll position, even under a CSS transform", async () => {
    await unmount();
    await mount("transform: scale(1.25)");
    await act("log.scrollTop = 0");
    await assertStays(20, async () => {
      await inPage(`[...log.querySelectorAll("button")].find((one) => one.textContent === "Show older posts").click()`);
      await waitFor("!view.hasOlder");
      await waitForPaint(page);
    });
  });

  test("a card briefly ignores clicks after a new post moves it", async () => {
    await mount("");
    await act("log.scrollTop = log.scrollHeight");
    await writer.send("agent:reader", [{ type: "data", value: 90 }]);
    await page.getByRole("button", { name: "Pay 90" }).click();
    // Scroll back to the end, because Playwright scrolls when it retries a click, and a new post moves the cards only
    // if the chat is at its end.
    await act("log.scrollTop = log.scrollHeight");
    // This observer is created after the chat's observer, so it runs later in the same frame.
    await act(`new ResizeObserver(() => {
      const button = log.querySelector(".conclave-card button");
      const { x, y, width, height } = button.getBoundingClientRect();
      if (log.textContent.includes("Hurry")) window.isHit ??= document.elementFromPoint(x + width / 2, y + height / 2) === button;
    }).observe(log.firstChild)`);
    await writer.send("agent:reader", "Hurry");
    await waitFor("window.isHit !== undefined");
    assert.equal(await inPage("isHit"), false);
    await page.getByRole("button", { name: "Pay 90" }).click();
  });

  /** Each script moves the card `pay` while the user is scrolled up. `post` is its post, and `above` the one before. */
  const MOVES = {
    "a post is inserted above it": "post.before(window.added = above.cloneNode(true))",
    "the post above it is removed": `above.style.display = "none"`,
    "the post above it grows": `above.style.paddingBottom = "30px"`,
    "it swaps places with another post": "post.after(above)",
    "its own content grows": `pay.style.marginTop = "30px"`,
    "the page moves the chat": `host.style.marginTop = "30px"`,
  };
  const FIND_CARD = `const pay = [...log.querySelectorAll("button")].find((one) => one.textContent === "Pay 50");
    const post = pay.closest(".conclave-post");`;
  /** Runs `script` and clicks the card in the same task, as a mouse press would. Returns whether it reacted. */
  const clickAfter = (script) =>
    inPage(`${FIND_CARD} let isPaid = false; pay.onclick = () => (isPaid = true); ${script};
      pay.dispatchEvent(new MouseEvent("click", { bubbles: true, detail: 1 })); isPaid`);
  async function scrollUpToCard() {
    await act(
      `${FIND_CARD} scrollTo(0, 0); log.scrollTop += post.getBoundingClientRect().top - log.getBoundingClientRect().top - 180`,
    );
    // A click makes the chat notice an earlier move now, instead of at its next poll.
    await inPage(`${FIND_CARD} post.dispatchEvent(new MouseEvent("click", { detail: 1 }))`);
    await untilClickable();
    assert.equal(await isAtEnd(), false);
  }

  test("a card ignores a real click after a post is inserted above it while the user is scrolled up", async () => {
    for (const content of ["First", "Second", "Third", [{ type: "data", value: 50 }]])
      await writer.send("agent:reader", content);
    await write(4);
    await scrollUpToCard();
    const pay = page.getByRole("button", { name: "Pay 50" });
    const before = await pay.boundingBox();
    // Hold the chat's timers, so that the test does not depend on how soon the click follows.
    await act(`${FIND_CARD} pay.onclick = () => (window.isClicked = true);
      window.held = { setTimeout, calls: [] };
      window.setTimeout = (call, ms) => ms === 500 ? held.calls.push(call) * -1 : held.setTimeout.call(window, call, ms);
      post.before(window.added = post.previousElementSibling.cloneNode(true))`);
    const { x, y } = await pay.boundingBox();
    await page.mouse.click(x + 5, y + 5);
    const isClicked = await inPage("window.isClicked");
    await act("window.setTimeout = held.setTimeout; held.calls.forEach((call) => call()); added.remove()");
    assert.ok(y > before.y + 10);
    assert.equal(isClicked, undefined);
    // Removing the added post has moved the card again.
    await until("the card to accept a click", () => pay.click().then(() => inPage("window.isClicked")));
  });

  for (const [name, script] of Object.entries(MOVES))
    test(`a card briefly ignores clicks when ${name}`, async () => {
      await scrollUpToCard();
      const isPaid = await clickAfter(`const above = (window.above = post.previousElementSibling); ${script}`);
      await untilClickable();
      const isPaidLater = await clickAfter("");
      await act(`${FIND_CARD} added.remove(); post.before(above); above.style = pay.style = host.style.marginTop = ""`);
      assert.deepEqual([isPaid, isPaidLater], [false, true]);
    });

  test("a card accepts clicks after the user scrolls, and while posts arrive or grow out of sight", async () => {
    await scrollUpToCard();
    await inPage(`window.marked = 0;
      new MutationObserver(() => marked++).observe(log, { subtree: true, attributeFilter: ["data-moved"] })`);
    await act("log.scrollTop -= 40");
    await act("scrollTo(0, 40)");
    await act(`log.querySelector(".conclave-post").style.paddingBottom = "30px"`);
    await write(1);
    assert.deepEqual([await clickAfter(""), await inPage("marked")], [true, 0]);
    await act("scrollTo(0, 0); log.scrollTop = log.scrollHeight");
  });

  /** Attaches a picture in `chat`, and returns a function that enlarges it. */
  async function attachPicture(chat) {
    await chat.locator("[type=file]").setInputFiles({ name: "a.gif", mimeType: "image/gif", buffer: PICTURES.gif });
    return () => chat.getByRole("button", { name: "Enlarge a.gif" }).press("Enter");
  }
  const removePicture = () => page.getByRole("button", { name: "Remove a.gif" }).press("Enter");

  test("a card briefly ignores clicks after the enlarged picture covering it closes", async () => {
    const enlarge = await attachPicture(page);
    await writer.send("agent:reader", [{ type: "data", value: 70 }]);
    await waitForCertified(page, "Pay 70");
    // Playwright may have scrolled the page for an earlier click.
    await act("scrollTo(0, 0); log.scrollTop = log.scrollHeight");
    const pay = page.getByRole("button", { name: "Pay 70" });
    await pay.evaluate((button) => button.addEventListener("click", () => (window.isPaid = true)));
    await enlarge();
    await untilClickable();
    const { x, y } = await pay.boundingBox();
    await page.mouse.dblclick(x + 5, y + 5);
    await page.locator("dialog").waitFor({ state: "detached" });
    assert.equal(await inPage("window.isPaid"), undefined);

    await enlarge();
    await untilClickable();
    await pay.evaluate((button) => {
      const record = () => (window.onceUncovered ??= getComputedStyle(button).pointerEvents);
      new MutationObserver(record).observe(document.querySelector("dialog").parentNode, { childList: true });
    });
    await page.keyboard.press("Escape");
    assert.equal(await waitFor("window.onceUncovered"), "none");
    await removePicture();
  });

  test("cards ignore clicks after a move even if their post starts above the viewport", async () => {
    // A post has at most 12 cards, and is split into blocks only if it has more than 16 parts.
    await writer.send("agent:reader", [...TWELVE_CARDS, ...Array(5).fill({ type: "text", text: "Terms" })]);
    await waitForCertified(page, "Pay 11");
    await act("log.scrollTop = log.scrollHeight");
    await untilClickable();
    const block = await page.locator(".conclave-post").last().locator(".conclave-block").first().boundingBox();
    assert.ok(block.y < (await page.getByRole("log").boundingBox()).y);
    await act(`new ResizeObserver(() => {
      const buttons = [...log.querySelectorAll(".conclave-card button")].slice(-12);
      const isClickable = (button) => getComputedStyle(button).pointerEvents !== "none";
      if (log.textContent.includes("Last chance")) window.clickable ??= buttons.filter(isClickable).length;
    }).observe(log.firstChild)`);
    await writer.send("agent:reader", "Last chance");
    await waitFor("window.clickable !== undefined");
    assert.equal(await inPage("clickable"), 0);
  });

  test("a new post does not recalculate the styles of earlier posts or off-screen cards", async () => {
    await writer.send("agent:reader", TWELVE_CARDS);
    await write(5);
    await act("log.scrollTop = log.scrollHeight");
    await untilClickable();
    const restyled = await countRestyled(suite.browser, () => write(1).then(untilClickable));
    assert.ok(await isAtEnd());
    assert.ok(restyled < 100, `${restyled} elements`);
  });

  test("an enlarged picture closes when its sender is blocked and does not reopen after unblocking", async () => {
    await writer.send("agent:reader", [await writer.attach(new File([PICTURES.gif], "b.gif"))]);
    await waitForCertified(page, "b.gif");
    await inPage("view.accept()");
    const enlarge = page.getByRole("button", { name: "Enlarge b.gif" });
    await enlarge.press("Enter");
    await page.getByRole("dialog").waitFor();
    await inPage("view.block()");
    await page.locator("dialog").waitFor({ state: "detached" });
    await press(page, "Unblock");
    await page.locator(".conclave-enlarge").waitFor();
    assert.equal(await page.locator("dialog").count(), 0);
  });

  test("posts stay unread behind a picture enlarged by another chat in a shadow root", async () => {
    await unmount();
    await inPage("view.markRead()");
    await mount("");
    await inPage(`window.other = document.body.appendChild(document.createElement("aside"));
      other.style = "position: fixed; top: 0; right: 0; width: 400px; height: 500px";
      render(true, other.attachShadow({ mode: "open" }))`);
    const enlarge = await attachPicture(page.locator("aside"));
    await enlarge();
    await write(1);
    await unmount();
    assert.deepEqual(await unread(), [written]);
    await mount("");
    await removePicture();
  });

  for (const [name, css] of [
    ["a dialog", "inset: 0"],
    ["a sticky footer", "inset: 150px 0 0"],
  ])
    test(`a post stays unread while ${name} covers it`, async () => {
      await unmount();
      await inPage("view.markRead()");
      await mount("");
      await act(`window.cover = document.body.appendChild(document.createElement("div"));
        cover.style = "position: fixed; background: white; ${css}"`);
      await write(1);
      await unmount();
      const covered = await unread();
      await mount("");
      await act("cover.remove()");
      assert.deepEqual(covered, [written]);
      await until("the post to be read", async () => (await unread()).length === 0);
    });

  test("posts stay unread in a hidden iframe, even without checkVisibility (as in Safari 16)", async () => {
    await unmount();
    await inPage("view.markRead()");
    await write(1);
    await inPage(`window.frame = document.createElement("iframe");
      frame.style = "position: fixed; top: 0; width: 700px; height: 600px";
      host.append(frame);
      for (const { Element } of [window, frame.contentWindow]) delete Element.prototype.checkVisibility`);
    for (const css of ["visibility: hidden", "opacity: 0", ""]) {
      await restyle(css);
      await inPage("render(false, frame.contentDocument.body)");
      await waitFor(`frame.contentDocument.querySelector("[aria-busy=false]") !== null`);
      await waitForPaint(page);
      if (css === "") await until("the post to be read", async () => (await unread()).length === 0);
      await unmount();
      assert.deepEqual(await unread(), css === "" ? [] : [written], css);
    }
  });

  /** Opens the chat with one post per page, so that it loads at most ten posts by itself, which all fit on screen. */
  async function openWithSmallPages(tab) {
    await tab.goto(`${site.url}?small-pages`);
    await tab.waitForFunction("window.view?.rows.length > 0 && window.endpoint !== undefined");
    await tab.setViewportSize({ width: 800, height: 1_400 });
    await tab.evaluate(`host.style = "--height: 1300px"; render(true)`);
    await tab.locator("[role=log][aria-busy=false] .conclave-post").nth(9).waitFor();
    await waitForPaint(tab);
  }
  async function buryCorrection() {
    await unmount();
    await inPage("Array.fromAsync(view.scan()).then(view.markRead)");
    for (const text of ["The price is now 900", ...Array(10).fill("Filler")]) await writer.send("agent:reader", text);
    await waitFor(`view.unread === 11 && view.rows.at(-1).status === "certified"`);
    await openWithSmallPages(page);
    await waitFor("view.unread <= 1");
  }
  const olderUnread = (tab) => tab.getByText("There are older posts that you have not seen");

  test("posts that the chat never loaded stay unread across replies, tabs and reloads until dismissed", async () => {
    await buryCorrection();
    assert.equal(await page.getByRole("button", { name: "Mark as read" }).count(), 0);
    assert.deepEqual(await marksOf("Yes, agreed"), ["crossed"]);
    const file = await writer.export("agent:reader");
    const { messages } = await checkExport(file, { key: await writer.registryKey() });
    assert.partialDeepStrictEqual(messages.at(-1).marks, [{ kind: "crossed" }]);

    const second = await page.context().newPage();
    await openWithSmallPages(second);
    await olderUnread(second).waitFor();
    await second.close();
    await openWithSmallPages(page);
    await olderUnread(page).waitFor();
    assert.deepEqual(await marksOf("Still agreed"), ["crossed"]);

    await press(page, "Mark as read");
    await olderUnread(page).waitFor({ state: "detached" });
    assert.deepEqual([await inPage("view.unread"), await marksOf("Moving on")], [0, []]);
  });

  test("showing the posts that the chat did not load clears the banner and the note", async () => {
    await buryCorrection();
    await press(page, "Show them");
    await waitFor("view.unread === 0");
    assert.deepEqual([await olderUnread(page).count(), await marksOf("Not at 900")], [0, []]);
  });
});
