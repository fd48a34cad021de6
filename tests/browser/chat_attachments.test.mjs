// Tests what `<Chat>` does with attached photos and videos, and with files that are sent offline. The page loads the
// package's scripts in chunks, so that the code that cleans pictures is a download of its own.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, before, describe, test } from "node:test";
import { conversation } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { assertAccessible } from "../support/accessibility.mjs";
import { waitForCertified } from "../support/chat_page.mjs";
import { hasPosition, LOCATED, VIDEO } from "../support/located_pictures.mjs";
import { makeProject } from "../support/project.mjs";
import { serveReactApp } from "../support/react_app.mjs";
import { inBrowser } from "../support/suite.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const PHOTO = { name: "photo.jpg", mimeType: "image/jpeg", buffer: LOCATED.jpeg };
const CLIP = { name: "clip.mov", mimeType: "video/quicktime", buffer: VIDEO };
const OFFER = { name: "offer.txt", mimeType: "text/plain", buffer: Buffer.from("5 million") };
const CLEANER = "**/remove_location*";

const appOf = (url) => `
  import { Chat, ConclaveProvider } from "@conclave/client/react";
  import { createRoot } from "react-dom/client";
  createRoot(document.querySelector("main")).render(
    <ConclaveProvider url="${url}" name="ann" worker={false}><Chat address="agent:ben" /></ConclaveProvider>,
  );`;

describe("files attached in the chat", () => {
  const suite = inBrowser({ shards: 1, variables: { CONCLAVE_ALLOWED_ORIGINS: "*", CONCLAVE_FILES_ENABLED: "true" } });
  const project = makeProject({});
  let server, context, page, ben, view;
  let cleanerRequests = 0;

  async function openPage() {
    const opened = await context.newPage();
    opened.setDefaultTimeout(DEFAULT_DEADLINE_MS);
    await opened.goto(server.url);
    return opened;
  }

  before(async () => {
    const { url } = suite.deployment;
    const html = '<html lang="en"><title>Chat</title><main><h1>Chat</h1></main>';
    server = await serveReactApp(project, { html, jsx: appOf(url), splitting: true });
    context = await suite.browser.newContext({ locale: "en-US", viewport: { width: 400, height: 640 } });
    context.on("request", (request) => (cleanerRequests += request.url().includes("/remove_location")));
    ben = await Endpoint.open({ url, name: "ben", store: ":memory:" });
    page = await openPage();
    await until("Ann to register", () => ben.isRegistered("agent:ann"));
    view = conversation(ben, "agent:ann");
    await view.send("Show me");
    await waitForCertified(page, "Show me");
  });
  after(async () => {
    await Promise.all([ben?.close(), server?.stop()]);
    project.remove();
  });

  const button = (name) => page.getByRole("button", { name, exact: true });
  const attach = (...files) => page.locator("[type=file]").setInputFiles(files);
  const field = () => page.getByRole("textbox", { name: "Message" });
  async function send(text) {
    await field().fill(text);
    await page.locator('[aria-label="Send"][aria-disabled="false"]').click();
  }
  const rowsWith = async (text) => (await view.load()).rows.filter((row) => row.text === text);
  /** Returns the files of the post with this text, as Ben downloads them. */
  async function received(text) {
    const { files } = await until(text, async () => (await rowsWith(text))[0]);
    return Promise.all(files.map(async (file) => Buffer.from(await (await ben.download(file)).arrayBuffer())));
  }
  async function goOffline() {
    await context.setOffline(true);
    await page.getByText("The server cannot be reached, or").first().waitFor();
  }

  test("a document is sent without a question, and without loading the code that cleans pictures", async () => {
    await attach(OFFER);
    await send("the offer");
    assert.deepEqual([await received("the offer"), cleanerRequests], [[OFFER.buffer], 0]);
  });

  test("a photo waits while the code that cleans it cannot be loaded", async () => {
    await page.route(CLEANER, (route) => route.fulfill({ status: 404 }));
    await attach(PHOTO);
    await send("no cleaner");
    await until("the failed download", () => cleanerRequests > 0);
    await button("Cancel").waitFor();
    assert.deepEqual(await rowsWith("no cleaner"), []);
  });

  test("a post whose page closes before the upload is reported, but not while that page is open", async () => {
    const other = await openPage();
    await waitForCertified(other, "the offer");
    assert.equal(await other.locator(".conclave-unsent").count(), 0);
    await Promise.all([other.close(), page.close()]);
    page = await openPage();
    await page.getByRole("alert").getByText("Attach photo.jpg again.").waitFor();
    await button("Edit").click();
    assert.equal(await field().inputValue(), "no cleaner");
  });

  test("a photo that is attached offline is sent by itself, without its location, and can be saved", async () => {
    await goOffline();
    await attach(PHOTO);
    await page.getByRole("checkbox", { name: "Include the location", checked: false }).waitFor();
    await assertAccessible(page);
    await send("the damage");
    await page.getByRole("status").getByText("will be sent when you are back online").waitFor();
    await context.setOffline(false);
    const [copy] = await received("the damage");
    assert.equal(hasPosition(copy), false);
    const [download] = await Promise.all([page.waitForEvent("download"), button("Download photo.jpg").click()]);
    assert.deepEqual(fs.readFileSync(await download.path()), copy);
  });

  test("the sender can keep the location", async () => {
    await attach(PHOTO, CLIP);
    await page.getByRole("checkbox", { name: "Include the location" }).check();
    await send("the place");
    assert.deepEqual(await received("the place"), [PHOTO.buffer, CLIP.buffer]);
  });

  test("a video is sent only after the sender confirms it, and a photo next to it is still cleaned", async () => {
    await attach(PHOTO, CLIP);
    await send("the clip");
    await page.getByRole("alert").getByText("clip.mov may contain a location that cannot be removed.").waitFor();
    assert.deepEqual(await rowsWith("the clip"), []);
    await assertAccessible(page);
    await button("Send anyway").click();
    const [photo, clip] = await received("the clip");
    assert.deepEqual([hasPosition(photo), clip], [false, CLIP.buffer]);
  });

  test("posts that were sent or taken back are not reported as unsent after a reload", async () => {
    await waitForCertified(page, "the clip");
    await page.reload();
    await waitForCertified(page, "the clip");
    await send("done");
    await waitForCertified(page, "done");
    await until("an empty list of unsent posts", async () => (await page.locator(".conclave-unsent").count()) === 0);
    assert.equal((await rowsWith("the damage")).length, 1);
  });
});
