// Tests the chat components embedded in a host app's page: with that page's CSS and labels, and with touch input,
// attached files and screen readers. The tests share one page, whose Content Security Policy forbids inline styles.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { compile } from "tailwindcss";
import { Endpoint, FILE_BYTES_MAX, readContent } from "../../target/client-package/dist/node.js";
import { collectErrors } from "../support/browser.mjs";
import { press, send, waitForCertified } from "../support/chat_page.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { Liar } from "../support/liar.mjs";
import { LOCATED } from "../support/located_pictures.mjs";
import { PICTURES } from "../support/pictures.mjs";
import { makeProject } from "../support/project.mjs";
import { serveReactApp } from "../support/react_app.mjs";
import { read } from "../support/samples.mjs";
import { inBrowser } from "../support/suite.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

/**
 * Returns the source of the test app. Its `draw` function passes the given props to both `Chat` and `ConversationList`.
 */
const appOf = (url) => `
  import { Chat, ConclaveProvider, ConversationList } from "@conclave/client/react";
  import { flushSync } from "react-dom";
  import { createRoot } from "react-dom/client";
  const app = createRoot(document.querySelector("main"));
  window.warnings = [];
  window.draw = (props) => flushSync(() => app.render(
    <ConclaveProvider url="${url}" name="ann" worker={false} logger={{ warn: (line) => warnings.push(line) }}>
      <Chat address="agent:ben" {...props} />
      <ConversationList onSelect={() => {}} {...props} />
    </ConclaveProvider>
  ));
  window.unmount = () => flushSync(() => app.render(null));
  draw();`;

/** Tailwind classes, each with a CSS property and the computed value that it must produce. */
const UTILITIES = [
  ["h-96", "height", "384px"],
  ["min-h-200", "height", "800px"],
  ["w-80", "width", "320px"],
  ["min-w-80", "minWidth", "320px"],
  ["hidden", "display", "none"],
  ["fixed", "position", "fixed"],
  ["flex-1", "flexGrow", "1"],
  ["rounded-none", "borderRadius", "0px"],
  ["border-0", "borderWidth", "0px"],
  ["border-4", "borderWidth", "4px"],
  ["bg-black", "backgroundColor", "rgb(0, 0, 0)"],
  ["text-xl", "fontSize", "20px"],
  ["[--conclave-text:red]", "color", "rgb(255, 0, 0)"],
];
const LOW_CHATS = ["h-96", "max-h-96", "h-96 block"];

describe("a chat embedded in an app's page", () => {
  const suite = inBrowser({ shards: 1, variables: { CONCLAVE_ALLOWED_ORIGINS: "*", CONCLAVE_FILES_ENABLED: "true" } });
  const project = makeProject({
    "none.css": "",
    "large.css": "html { font-size: 200% } main { width: 320px }",
    "preflight.css": read("node_modules/tailwindcss/preflight.css"),
    "elements.css": "div, span, p, h2, ol, ul, li, details, summary { margin: 0; padding: 0; border: 0 }",
    "offer.txt": "5 million",
    "folder/inner.txt": "x",
    "huge.bin": "",
  });
  const fileAt = (name) => path.join(project.path, name);
  let server, page, cdp, said, ben, field;

  before(async () => {
    const { url } = suite.deployment;
    const tailwind = await compile(read("node_modules/tailwindcss/index.css"));
    const classes = [...UTILITIES.map(([name]) => name), ...LOW_CHATS.flatMap((names) => names.split(" "))];
    project.write("tailwind.css", tailwind.build(classes));
    fs.truncateSync(fileAt("huge.bin"), FILE_BYTES_MAX + 1);
    server = await serveReactApp(project, {
      html: '<link rel="stylesheet"><main></main>',
      jsx: appOf(url),
      headers: { "content-security-policy": "style-src 'self'" },
    });
    const permissions = ["clipboard-read", "clipboard-write"];
    const context = await suite.browser.newContext({
      permissions,
      locale: "en-US",
      viewport: { width: 400, height: 1200 },
    });
    page = await context.newPage();
    page.setDefaultTimeout(DEFAULT_DEADLINE_MS);
    said = collectErrors(page, "ann");
    cdp = await context.newCDPSession(page);
    field = page.getByRole("textbox", { name: "Message" });
    ben = await Endpoint.open({ url, name: "ben", store: ":memory:" });
    await page.goto(server.url);
    await until("Ann to register", () => ben.isRegistered("agent:ann"));
    await receive("I offer 5 million");
  });
  after(async () => {
    await Promise.all([ben?.close(), server?.stop()]);
    project.remove();
  });

  const draw = (props) => page.evaluate((props) => window.draw(props), props);
  const attached = () => page.locator(".conclave-tray > .conclave-attachment bdi").allTextContents();
  const hasAttached = (...names) => until(names.join(), async () => String(await attached()) === String(names));

  async function receive(content, text = content) {
    await ben.send("agent:ann", content);
    await waitForCertified(page, text);
    await page.locator(".conclave-preview", { hasText: text.slice(0, 20) }).waitFor();
  }

  // A counter that makes each stylesheet URL unique, because `load` fires only when the URL changes.
  let sheets = 0;
  const useSheet = (href) =>
    page
      .locator("link")
      .evaluate((link, href) => new Promise((onload) => Object.assign(link, { onload, href })), `${href}?${sheets++}`);

  /** Defines a test that starts with the default props and an empty draft, and fails if the page reports an error. */
  const check = (name, run) =>
    test(name, async (t) => {
      await draw();
      await field.fill("");
      while ((await attached()).length > 0) await page.getByRole("button", { name: "Remove" }).first().press("Enter");
      await run(t);
      assert.deepEqual(said.splice(0), []);
    });

  check("CSS resets, layered or not, do not change the components' styles", async () => {
    await draw({ className: "any" });
    const looksWith = async (sheet) => {
      await useSheet(sheet);
      const parts = page.locator(
        ".any, .conclave-bubble, .conclave-summary, .conclave-field, .conclave-bar > button, h2",
      );
      const styles = ["display", "borderWidth", "borderRadius", "padding", "backgroundColor", "fontSize"];
      return parts.evaluateAll(
        (all, names) => all.map((one) => names.map((name) => getComputedStyle(one)[name])),
        styles,
      );
    };
    const plain = await looksWith("none.css");
    for (const sheet of ["tailwind.css", "preflight.css", "elements.css"])
      assert.deepEqual(await looksWith(sheet), plain, sheet);
  });

  check("Tailwind utility classes override the default styles of both components", async () => {
    await useSheet("tailwind.css");
    for (const [className, style, value] of UTILITIES) {
      await draw({ className });
      const both = page.locator("main > *");
      const values = await both.evaluateAll((all, name) => all.map((one) => getComputedStyle(one)[name]), style);
      assert.deepEqual(values, [value, value], className);
    }
  });

  check("a 384px-high chat keeps the input visible with a notice, six files and a long draft", async () => {
    await useSheet("tailwind.css");
    await page.locator("[type=file]").setInputFiles(Array(6).fill(fileAt("offer.txt")));
    await page.getByText("6 files attached").waitFor();
    await field.fill("a line\n".repeat(30));
    for (const className of LOW_CHATS) {
      await draw({ className, isEnded: true });
      const chat = await page.locator(".conclave-chat").boundingBox();
      assert.equal(chat.height, 384, className);
      for (const part of ["bar", "timeline", "notices", "tray", "field"]) {
        const { y, height } = await page.locator(`.conclave-${part}`).boundingBox();
        assert.ok(height >= 32 && y >= chat.y && y + height <= chat.y + chat.height, `${className}: ${part}`);
      }
    }
  });

  /**
   * Returns the accessible name that the browser exposes to screen readers for the element that `expression` evaluates
   * to. Uses the DevTools protocol, because Playwright would compute the name itself.
   */
  async function nameOf(expression) {
    const { objectId } = (await cdp.send("Runtime.evaluate", { expression })).result;
    const { nodes } = await cdp.send("Accessibility.getPartialAXTree", { objectId, fetchRelatives: false });
    return nodes[0].name.value.replace(/\s+/g, " ").trim();
  }

  check("a focused post's accessible name includes its author, text, files and warnings", async () => {
    const file = await ben.attach(new File(["x"], "terms.pdf"));
    await receive([{ type: "text", text: `${"Long terms. ".repeat(200)}pay \u202e001` }, file], "Long terms.");
    await page.locator(".conclave-receipt").last().focus();
    const long = await nameOf("document.activeElement");
    assert.match(
      long,
      /^ben \(agent\): Long terms\..{100,500} terms\.pdf.* This text has been shortened\. Read the full post.* hidden characters/,
    );
    await page.keyboard.press("ArrowUp");
    assert.match(await nameOf("document.activeElement"), /^ben \(agent\): I offer 5 million\b.* [AP]M Certified #1$/);
    assert.match(await nameOf("document.querySelector('.conclave-summary')"), /^ben agent \S.* Long terms\./);
  });

  /**
   * Runs in the page. For each text that starts with `word`, returns whether its first letter is visible rather than
   * clipped.
   */
  function startsInSight(main, word) {
    const texts = [...main.querySelectorAll(":is(.conclave-summary, .conclave-bar) *")].flatMap((one) => [
      ...one.childNodes,
    ]);
    return texts
      .filter(({ data }) => data?.startsWith(word))
      .map((text) => {
        const range = new Range();
        range.setStart(text, 0);
        range.setEnd(text, 1);
        const { x, y, width, height } = range.getBoundingClientRect();
        return document.elementFromPoint(x + width / 2, y + height / 2) === text.parentElement;
      });
  }

  for (const [language, word] of Object.entries({ Persian: "پیشنهاد", English: "Proposal" }))
    check(`a long ${language} post, name and file name show their start, on a page of either direction`, async () => {
      const long = `${word} `.repeat(12).trim();
      await page.evaluate((name) => window.draw({ labels: { displayName: () => name } }), long);
      const file = await ben.attach(new File(["x"], `${long} ${language}.pdf`));
      for (const [content, text] of [
        [`${long}!`, `${word}!`],
        [[file], `${language}.pdf`],
      ]) {
        await receive(content, text);
        for (const dir of ["rtl", "ltr"]) {
          await page.evaluate((dir) => (document.dir = dir), dir);
          assert.deepEqual(await page.locator("main").evaluate(startsInSight, word), [true, true, true], dir);
        }
      }
    });

  check("at 320px and 200% text size, the heading has enough width and the Download button fits", async () => {
    await receive([await ben.attach(new File(["x"], "plan.pdf"))], "plan.pdf");
    await useSheet("large.css");
    const chat = await page.locator(".conclave-chat").boundingBox();
    const heading = await page.getByRole("heading").boundingBox();
    const button = await page.getByRole("button", { name: "Download" }).last().boundingBox();
    await useSheet("tailwind.css");
    assert.ok(heading.width >= 120, `${heading.width} pixels for the names`);
    assert.ok(button.x + button.width <= chat.x + chat.width);
  });

  /**
   * Simulates a drag from outside the browser to the centre of an element. Returns a function that dispatches further
   * drag events, such as the drop.
   */
  async function drag(selector, { files = [], items = [] }) {
    const { x, y, width, height } = await page.locator(selector).boundingBox();
    const data = { items, files: files.map(fileAt), dragOperationsMask: 1 };
    const send = (type, at) =>
      cdp.send("Input.dispatchDragEvent", { type, x: x + width / 2, y: y + height / 2, data, ...at });
    await send("dragEnter");
    await send("dragOver");
    return send;
  }

  check("a dropped file is attached, while a folder or an oversized file is rejected with a reason", async () => {
    const target = page.getByText("Drop files to attach them");
    const send = await drag(".conclave-bar", { files: ["folder", "offer.txt", "huge.bin"] });
    await target.waitFor();
    await send("dragOver", { y: 1190 });
    await target.waitFor({ state: "detached" });
    await send("dragOver");
    await send("drop");
    await hasAttached("offer.txt");
    assert.equal(await target.count(), 0);
    assert.deepEqual(await page.getByRole("alert").allTextContents(), [
      "Not attached: folder. To send a folder, zip it or select the files inside it.",
      "Not attached: huge.bin. Each file can be up to 26.2 MB.",
    ]);
  });

  check("a chat that cannot accept files shows a hint and stops the browser from opening a dropped file", async () => {
    // A normal browser opens a dropped file unless the page cancels `dragover`. A headless browser never opens it, so
    // check the event instead.
    await page.evaluate(() => (window.ondragover = (event) => void (window.isCancelled = event.defaultPrevented)));
    for (const props of [{ isEnded: true }, { address: null }]) {
      await draw(props);
      const send = await drag(".conclave-chat", { files: ["offer.txt"] });
      await page.getByText("Files cannot be attached here").waitFor();
      await send("drop");
      await page.getByText("Files cannot be attached here").waitFor({ state: "detached" });
      assert.equal(await page.evaluate(() => window.isCancelled), true);
      assert.deepEqual(await attached(), []);
    }
  });

  check("dropped text is inserted into the message field", async () => {
    const send = await drag("textarea", { items: [{ mimeType: "text/plain", data: "dragged" }] });
    await send("drop");
    await until("the text", async () => (await field.inputValue()) === "dragged");
  });

  check("a pasted picture is attached, unless the clipboard also has the content as text", async () => {
    async function pastePicture(others) {
      await page.evaluate(async (others) => {
        const picture = await new OffscreenCanvas(1, 1).getContext("2d").canvas.convertToBlob();
        await navigator.clipboard.write([new ClipboardItem({ "image/png": picture, ...others })]);
      }, others);
      await field.press("ControlOrMeta+V");
    }
    await pastePicture({ "text/plain": "5 million", "text/html": "<td>5 million</td>" });
    assert.deepEqual([await field.inputValue(), await attached()], ["5 million", []]);
    await pastePicture({});
    await hasAttached("image.png");
  });

  check("an attached picture shows a thumbnail and the choice to keep its location", async () => {
    await page.locator("[type=file]").setInputFiles([
      { name: "offer.txt", mimeType: "text/plain", buffer: Buffer.from("5 million") },
      { name: "phone.heic", mimeType: "image/heic", buffer: LOCATED.heic },
      { name: "red.gif", mimeType: "image/gif", buffer: PICTURES.gif },
      { name: "black.jpg", mimeType: "image/jpeg", buffer: PICTURES.jpeg },
    ]);
    const cards = page.locator(".conclave-tray > .conclave-attachment");
    const note = page.getByRole("checkbox", { name: "Include the location" });
    await note.waitFor();
    // The note must be outside the attachment tray, where it could be scrolled out of view.
    assert.equal(await note.evaluate((one) => one.closest(".conclave-tray")), null);
    const showsRed = (...expected) =>
      until(`the thumbnails ${expected}`, async () => {
        const areRed = await cards
          .locator("canvas:visible")
          .evaluateAll((all) => all.map((one) => one.getContext("2d").getImageData(0, 0, 1, 1).data[0] > 127));
        return String(areRed) === String(expected);
      });
    await showsRed(true, false);
    await page.getByRole("button", { name: "Remove red.gif" }).click();
    await showsRed(false);
    await page.getByRole("button", { name: "Enlarge black.jpg" }).click();
    await page.getByRole("dialog", { name: "black.jpg" }).locator("canvas").waitFor();
    await page.keyboard.press("Escape");
    await page.getByRole("button", { name: "Remove black.jpg" }).click();
    await note.waitFor();
    await page.getByRole("button", { name: "Remove phone.heic" }).click();
    await note.waitFor({ state: "detached" });
  });

  async function tap(locator) {
    const { x, y } = await locator.boundingBox();
    await cdp.send("Input.dispatchTouchEvent", { type: "touchStart", touchPoints: [{ x: x + 20, y: y + 20 }] });
    await cdp.send("Input.dispatchTouchEvent", { type: "touchEnd", touchPoints: [] });
  }

  check("on a touch-screen laptop, Enter sends after a mouse click but inserts a newline after a tap", async () => {
    await tap(field);
    await page.keyboard.type("tapped\n");
    assert.equal(await field.inputValue(), "tapped\n");
    await field.click();
    await page.keyboard.press("Enter");
    await waitForCertified(page, "tapped");
  });

  check("on a touch device, Enter inserts a newline, while Send and Ctrl+Enter send and keep the focus", async () => {
    await cdp.send("Emulation.setTouchEmulationEnabled", { enabled: true });
    await page.keyboard.type("I accept\nif you deliver");
    assert.equal(await field.inputValue(), "I accept\nif you deliver");
    assert.equal(await field.getAttribute("enterkeyhint"), "enter");
    await tap(page.getByRole("button", { name: "Send", exact: true }));
    await waitForCertified(page, "I accept if you deliver");
    await page.keyboard.type("by Monday");
    await page.keyboard.press("Control+Enter");
    await waitForCertified(page, "by Monday");
  });

  check("in forced-colours mode, text stays visible and the selected conversation has an outline", async () => {
    await draw({ selected: "agent:ben" });
    await field.fill("My own post");
    await field.press("Control+Enter");
    await waitForCertified(page, "My own post");
    await field.fill("This enables the button");
    await page.emulateMedia({ forcedColors: "active" });
    const invisible = await page
      .locator("main [class]")
      .evaluateAll((all) =>
        all.filter((one) => getComputedStyle(one).color === "rgb(255, 255, 255)").map((one) => one.className),
      );
    const outline = await page.locator("[aria-current]").evaluate((line) => getComputedStyle(line).outlineStyle);
    await page.emulateMedia({ forcedColors: "none" });
    assert.deepEqual([invisible, outline], [[], "solid"]);
  });

  check("an invalid label or locale falls back to the default and warns only once across renders", async () => {
    for (let render = 0; render < 3; render++)
      await page.evaluate(() => window.draw({ labels: { displayName: () => undefined }, locale: "de_CH" }));
    await page.getByRole("heading", { name: "ben" }).waitFor();
    const warnings = await page.evaluate(() => window.warnings.join("\n"));
    assert.deepEqual(warnings.match(/(?<=value=)\S+/g).sort(), ["labels.displayName", "locale"]);
  });

  check("sent text stays visible until its post appears in the timeline", async () => {
    const text = "Never out of sight";
    await field.fill(text);
    const places = await field.evaluateHandle((field, text) => {
      const places = [];
      const shows = (box) => box.textContent.includes(text) && box.clientHeight > 0;
      new MutationObserver(() => {
        const box = [...document.querySelectorAll(".conclave-bubble, .conclave-unsent")].find(shows);
        if (field.value === "" && box?.className !== places.at(-1)) places.push(box?.className);
      }).observe(document.body, { subtree: true, childList: true });
      return places;
    }, text);
    await field.press("Control+Enter");
    await waitForCertified(page, text);
    await page.locator(".conclave-unsent").waitFor({ state: "detached" });
    assert.deepEqual(await places.jsonValue(), ["conclave-unsent", "conclave-bubble"]);
  });

  check("the message field resizes to fit its text when the window width changes", async () => {
    const heightOf = () => field.evaluate(({ offsetHeight }) => offsetHeight);
    const oneLine = await heightOf();
    await field.fill("This text needs more than one line in a narrow window");
    const wrapped = await heightOf();
    const narrow = page.viewportSize();
    await page.setViewportSize({ ...narrow, width: 1200 });
    await until("the field to shrink", async () => (await heightOf()) < (oneLine + wrapped) / 2);
    await page.setViewportSize(narrow);
    await until("the field to grow", async () => (await heightOf()) === wrapped);
  });

  check("a draft is restored after a reload, but not once it has been sent", async () => {
    const text = "Two lines,\nnot sent yet";
    await field.fill(text);
    const asksBeforeLeaving = () => !dispatchEvent(new Event("beforeunload", { cancelable: true }));
    await until("the draft to be saved", async () => !(await page.evaluate(asksBeforeLeaving)));
    await page.reload();
    await until("the restored draft", async () => (await field.inputValue()) === text);
    await press(page, "Send");
    await waitForCertified(page, "not sent yet");
    await page.reload();
    await waitForCertified(page, "not sent yet");
    assert.equal(await field.inputValue(), "");
    // Wait for another draft to be saved, to be sure that the chat has read the store. A leftover draft would be
    // inserted before this text.
    await field.fill("Next");
    await until("the draft to be saved", async () => !(await page.evaluate(asksBeforeLeaving)));
    assert.equal(await field.inputValue(), "Next");
  });

  check("the last keystrokes are saved when the provider unmounts and closes its endpoint", async () => {
    await field.pressSequentially("Unmounted");
    await page.evaluate(() => window.unmount());
    await draw();
    await until("the restored draft", async () => (await field.inputValue()) === "Unmounted");
  });

  check("a group can be hidden, shown again and unmuted, and blocking an invitation hides it", async () => {
    await using cem = await Endpoint.open({ url: suite.deployment.url, name: "cem", store: ":memory:" });
    await using dan = await Endpoint.open({ url: suite.deployment.url, name: "dan", store: ":memory:" });
    const notice = (kind) => page.locator(`.conclave-notice[data-kind=${kind}]`);
    const listed = (name) => page.locator(".conclave-summary", { hasText: name });
    const posts = page.locator(".conclave-post");

    // Replying makes Ben a contact, so his group needs no invitation. Cem stays a stranger.
    await send(page, "Start a group");
    await waitForCertified(page, "Start a group");
    await ben.send("group:ann,cem", "Welcome");
    await draw({ address: "group:ben,cem" });
    await waitForCertified(page, "Welcome");
    await press(page, "Hide");
    await notice("groupHidden").getByText("keeps signing").waitFor();
    await listed("cem").waitFor({ state: "detached" });
    // This resolves only once Ann's device has signed the post.
    await cem.send("group:ann,ben", "While hidden");
    assert.deepEqual([await posts.count(), await field.count()], [0, 0]);
    await page.getByText("Hidden", { exact: true }).click();
    await page.getByRole("button", { name: /ben.* and .*cem/ }).waitFor();
    await press(page, "Show conversation");
    await page.locator(".conclave-first-new + .conclave-post", { hasText: "While hidden" }).waitFor();

    await cem.send("group:ann,dan", "Join us");
    await draw({ address: "group:cem,dan" });
    await waitForCertified(page, "Join us");
    await press(page, "Block");
    await notice("groupBlocked").waitFor();
    await listed(dan.name).waitFor({ state: "detached" });
    assert.deepEqual([await posts.count(), await field.count()], [0, 0]);

    await draw({ address: "group:ben,cem" });
    await notice("groupMuted").getByRole("button", { name: "Unmute" }).click();
    await notice("groupMuted").waitFor({ state: "detached" });
  });

  check("a group of four offers to set aside abandoned posts, and a reply then cites none of them", async (t) => {
    const { url } = suite.deployment;
    const folder = temporaryFolder();
    const eve = await Liar.open(t, { url, name: "eve", store: path.join(folder.path, "eve.db") });
    t.after(() => folder.remove());
    await using fay = await Endpoint.open({ url, name: "fay", store: ":memory:" });
    const group = "group:ann,ben,eve,fay";
    await ben.send(group, "Any offers?");
    await draw({ address: group });
    await waitForCertified(page, "Any offers?");
    await eve.announce(group, ["I offer 7 million", "Do you accept?"]);

    const notice = page.locator(".conclave-notice[data-kind=postsUncertified]", { hasText: "2 posts from eve" });
    await notice.getByRole("button", { name: "Set aside" }).click();
    await page.locator(".conclave-post", { hasText: "I offer 7 million" }).waitFor({ state: "detached" });
    assert.deepEqual([await page.locator(".conclave-post").count(), await notice.count()], [1, 0]);
    await send(page, "None from me");
    const reply = await until("the reply", async () => (await fay.history(group)).entries[1]);
    const { announced, meanwhile, otherPosts } = readContent(reply.content).context;
    assert.deepEqual([announced, meanwhile, otherPosts], [undefined, undefined, undefined]);
  });
});
