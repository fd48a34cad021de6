// Follows docs/quick-start.md on a machine without Rust. The commands, addresses and buttons come from the page. Only the port
// differs. Each test continues where the one before ended.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { assertAccessible } from "../support/accessibility.mjs";
import { launch } from "../support/browser.mjs";
import { root } from "../support/project.mjs";
import { RELEASE, UserMachine, finished, pressCtrlC, ready } from "../support/release.mjs";
import { SOON_MS } from "../support/until.mjs";

const guide = fs.readFileSync(path.join(root, "docs/quick-start.md"), "utf8");

/** The code blocks, by the name in their fence, as in `sh start`. */
const blocks = Object.fromEntries(
  [...guide.matchAll(/^```\w+ ?(\S*)\n([^]*?)^```$/gm)].map(([, name, text]) => [name, text]),
);
const [APP, VERIFY] = guide.match(/(?<=<http:\/\/127\.0\.0\.1:8787)[^>]+/g);
const [START, OTHER_WINDOW, MESSAGE, SEND, EXPORT] = [
  ...guide.slice(guide.indexOf("## 2.")).matchAll(/\*\*(.+?)\*\*/g),
].map(([, label]) => label);

const press = (page, label) => page.getByText(label, { exact: true }).click();
const showsCertified = (page, text) =>
  page.getByRole("listitem").filter({ hasText: text }).filter({ hasText: "certified" }).waitFor();

describe("the quick start", () => {
  const user = new UserMachine();
  let browser, dev, url, alice, bob;

  before(async () => {
    fs.cpSync(RELEASE, user.file("packages"), { recursive: true });
    dev = user.install(blocks.start);
    url = await ready(dev);
    user.folder = user.file("my-app");
    user.env.CONCLAVE_PORT = new URL(url).port;
    browser = await launch();
  });
  after(async () => {
    await browser?.close();
    await user.stop();
  });

  async function openInNewProfile(address) {
    const context = await browser.newContext();
    context.setDefaultTimeout(2 * SOON_MS);
    const page = await context.newPage();
    await page.goto(url + address);
    return page;
  }

  async function say(author, text) {
    for (const page of [alice, bob]) await page.getByLabel(MESSAGE).waitFor();
    await author.getByLabel(MESSAGE).fill(text);
    await press(author, SEND);
    for (const page of [alice, bob]) await showsCertified(page, text);
  }

  async function restart(command) {
    await pressCtrlC(dev);
    dev = user.shell(command);
    await ready(dev);
    for (const page of [alice, bob]) await page.reload();
  }

  test("three commands give two windows that talk", async () => {
    assert.deepEqual(Object.keys(blocks), ["start", "check", "excerpt"]);
    assert.equal(blocks.start.trim().split("\n").length, 3);
    await finished(user.shell("! command -v cargo && ! command -v rustc"));
    assert.match(dev.stderr, /Native gRPC +on the same port/);
    alice = await openInNewProfile(APP);
    await press(alice, START);
    [bob] = await Promise.all([alice.context().waitForEvent("page"), press(alice, OTHER_WINDOW)]);
    await say(alice, "hello, Bob");
    await say(bob, "hello, Alice");
    await assertAccessible(alice);
  });

  test("a link from elsewhere registers no name, and the page runs no injected script", async () => {
    const page = await openInNewProfile(`${APP}?name=lured&to=bob`);
    await page.getByRole("button", { name: new RegExp(`${START}|${SEND}`) }).waitFor();
    assert.deepEqual(await page.evaluate(() => indexedDB.databases()), []);
    assert.equal(await page.getByLabel("Your name").inputValue(), "lured");
    await assert.rejects(page.addScriptTag({ content: "window.injected = true" }), /Content Security Policy/);
    await page.context().close();
  });

  test("everything is still there after Ctrl-C", async () => {
    await restart("npm run dev");
    for (const page of [alice, bob]) await showsCertified(page, "hello, Bob");
    await say(alice, "I owe you 5");
  });

  test("somebody else checks the export, in a browser and in a terminal, and notices a changed letter", async () => {
    const [download] = await Promise.all([alice.waitForEvent("download"), press(alice, EXPORT)]);
    const file = download.suggestedFilename();
    await download.saveAs(user.file(file));
    const check = async (verdict) => {
      const page = await openInNewProfile(VERIFY);
      await page.context().setOffline(true);
      await page.getByTestId("file").setInputFiles(user.file(file));
      await page.locator(`[data-testid=verdict][data-verdict=${verdict}]`).waitFor();
      return page;
    };
    await (await check("intact")).getByTestId("post").filter({ hasText: "I owe you 5" }).waitFor();
    const [fingerprint] = /([\dA-F]{4} ){3,}[\dA-F]{4}/.exec(await finished(user.shell(blocks.check), 4));
    user.write(fingerprint, "a forger's file, which must not be read");
    await user.run(0, "verify", file, "--key", fingerprint);
    await user.run(2, "verify", file, "--key", "no key");

    user.write(file, user.read(file).replace("I owe you 5", "I owe you 9"));
    await check("failed");
    await finished(user.shell(blocks.check), 1);
  });

  test("the same names work on a fresh backend, and the app asks for a key if one is needed", async () => {
    const key = "k".repeat(32);
    for (const page of [alice, bob]) page.on("dialog", (dialog) => dialog.accept(key));
    await restart(`npm run dev -- --fresh --var CONCLAVE_AUTH_ENABLED=true --var CONCLAVE_AUTH_API_KEY_app=${key}`);
    await say(bob, "once more");
    assert.equal(await alice.getByRole("listitem").count(), 1);
  });

  test("the code on the page is in the app", () => {
    for (const line of blocks.excerpt.split("\n")) assert.ok(user.read("app/app.js").includes(line.trim()), line);
  });
});
