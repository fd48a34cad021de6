// Tests what `<Chat>` does with attached photos and videos, and with files that are sent offline or expire.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import { after, before, describe, test } from "node:test";
import { conversation } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { assertAccessible } from "../support/accessibility.mjs";
import { countSavedFiles, exportTo, waitForCertified } from "../support/chat_page.mjs";
import { hasPosition, LOCATED, VIDEO } from "../support/located_pictures.mjs";
import { OPERATOR, operate } from "../support/operator.mjs";
import { makeProject } from "../support/project.mjs";
import { serveReactApp } from "../support/react_app.mjs";
import { inBrowser } from "../support/suite.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const PHOTO = { name: "photo.jpg", mimeType: "image/jpeg", buffer: LOCATED.jpeg };
const CLIP = { name: "clip.mov", mimeType: "video/quicktime", buffer: VIDEO };
const OFFER = { name: "offer.txt", mimeType: "text/plain", buffer: Buffer.from("5 million") };

const appOf = (url) => `
  import { Chat, ConclaveProvider } from "@conclave/client/react";
  import { createRoot } from "react-dom/client";
  createRoot(document.querySelector("main")).render(
    <ConclaveProvider url="${url}" name="ann" worker={false}><Chat address="agent:ben" /></ConclaveProvider>,
  );`;

describe("files attached in the chat", () => {
  const suite = inBrowser({
    shards: 1,
    variables: { ...OPERATOR, CONCLAVE_ALLOWED_ORIGINS: "*", CONCLAVE_FILES_ENABLED: "true" },
  });
  const project = makeProject({});
  let server, context, page, ben, view;

  async function openPage() {
    const opened = await context.newPage();
    opened.setDefaultTimeout(DEFAULT_DEADLINE_MS);
    await opened.goto(server.url);
    return opened;
  }

  before(async () => {
    const { url } = suite.deployment;
    const html = '<html lang="en"><title>Chat</title><main><h1>Chat</h1></main>';
    server = await serveReactApp(project, { html, jsx: appOf(url) });
    context = await suite.browser.newContext({ locale: "en-US", viewport: { width: 400, height: 640 } });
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

  test("a document is sent without a question", async () => {
    await attach(OFFER);
    await send("the offer");
    assert.deepEqual(await received("the offer"), [OFFER.buffer]);
  });

  test("a large file, which the store owner encrypts and decrypts, can be sent and saved in a second tab", async () => {
    const large = { name: "large.txt", mimeType: "text/plain", buffer: randomBytes(3 << 20) };
    const owner = page;
    page = await openPage();
    await attach(large);
    await send("the scan");
    assert.ok((await received("the scan"))[0].equals(large.buffer));
    await context.route("**/files/*", (route) => route.abort(), { times: 3 });
    const [download] = await Promise.all([page.waitForEvent("download"), button("Download large.txt").click()]);
    assert.ok(fs.readFileSync(await download.path()).equals(large.buffer));
    await context.unroute("**/files/*");
    await page.close();
    page = owner;
  });

  test("a refused upload gives its reason in every tab, holds back the next post, and can be edited", async () => {
    await context.route("**/files/*", (route) => route.fulfill({ status: 413 }));
    await attach(OFFER);
    await send("too much");
    await send("and then");
    const other = await openPage();
    for (const tab of [page, other])
      for (const text of ["The file is too large.", "This waits for an earlier post"])
        await tab.getByRole("alert").getByText(text).waitFor();
    await other.close();
    await assertAccessible(page);
    assert.deepEqual(await rowsWith("and then"), []);
    await context.unroute("**/files/*");
    await page.locator(".conclave-post", { hasText: "too much" }).getByRole("button", { name: "Edit" }).click();
    await waitForCertified(page, "and then");
    assert.equal(await field().inputValue(), "too much");
    await send("less");
    assert.deepEqual(await received("less"), [OFFER.buffer]);
  });

  test("a photo that is sent offline survives its page, and is sent by itself without its location", async () => {
    await goOffline();
    await attach(PHOTO);
    await page.getByRole("checkbox", { name: "Include the location", checked: false }).waitFor();
    await assertAccessible(page);
    await send("the damage");
    await page.locator(".conclave-post[data-status=waiting]", { hasText: "the damage" }).locator("canvas").waitFor();
    await page.close();
    await context.setOffline(false);
    page = await openPage();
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

  test("a received file opens after the deployment has deleted it, and one that is gone says who may have it", async () => {
    const [kept, gone] = await Promise.all(["kept", "gone"].map((name) => ben.attach(new File([name], `${name}.txt`))));
    const expire = ({ value }) => operate(suite.deployment.url, "delete-file", value.digest);
    await expire(gone);
    const before = await countSavedFiles(page);
    await view.send([kept, gone]);
    await page.getByText("this device has no copy. ben may still have it.").waitFor();
    await until("the other file", async () => (await countSavedFiles(page)) === before + 2);
    await expire(kept);
    await page.reload();
    const [download] = await Promise.all([page.waitForEvent("download"), button("Download kept.txt").click()]);
    assert.equal(fs.readFileSync(await download.path(), "utf8"), "kept");
  });

  test("one action saves the export with its files, and the verify page accepts it", async () => {
    const file = `${project.path}/ben.jsonl.zip`;
    await exportTo(page, file);
    await page.getByText("could not be included: gone.txt.").waitFor();
    await assertAccessible(page);
    const checker = await context.newPage();
    await checker.goto(`${suite.deployment.url}/verify/`);
    await checker.locator("#file").setInputFiles(file);
    await checker
      .getByText(/1 of \d+ not checked/)
      .first()
      .waitFor({ timeout: DEFAULT_DEADLINE_MS });
    await checker.close();
  });

  test("the user can remove a conversation's files, after which they are marked as not saved", async () => {
    await button("Remove files from this device").click();
    await button("Remove").click();
    await page.getByText("The attachments have been removed").waitFor();
    await page.getByText("Not saved on this device").first().waitFor();
    await button("Download kept.txt").click();
    await page.getByRole("alert").getByText("This file has expired on the server").waitFor();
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
