// Tests two agents that exchange posts through the demo in real browser windows. The tests share one conversation, and
// each adds its posts to `texts`.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import { before, describe, test } from "node:test";
import { assertAccessible, assertAccessibleInBothThemes } from "../support/accessibility.mjs";
import { countSavedFiles, sendWithEnter } from "../support/chat_page.mjs";
import { demoHelpers } from "../support/demo.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";

describe("the demo", () => {
  const { pair } = demoHelpers(inBrowser({ variables: { CONCLAVE_FILES_ENABLED: "true" } }));
  let alice, bob;
  before(async () => {
    [alice, bob] = await pair();
  });

  /** The certified posts of the conversation. */
  const texts = ["first"];
  const grownBy = (...more) => {
    texts.push(...more);
    return texts;
  };

  // CONV-E13, CONV-M06
  test("two windows exchange posts and show the same certified posts in the same order", async () => {
    await bob.say("second");
    await alice.holds(grownBy("second"));
    await alice.say("third");
    await bob.holds(grownBy("third"));
    await alice.holds(texts);
    assert.deepEqual(alice.said, []);
    assert.deepEqual(bob.said, []);
  });

  test("signatures are hidden by default and can be toggled for one post or for all posts", async () => {
    const { page } = bob;
    const circles = page.getByRole("img", { name: `Signed by You and ${alice.name}` });
    const counts = [await circles.count()];
    const ofOne = page.locator(".conclave-receipt").first();
    const ofAll = page.getByTestId("show-signatures");
    for (const control of [ofOne, ofOne, ofAll, ofAll]) {
      await control.click();
      counts.push(await circles.count());
    }
    assert.deepEqual(counts, [0, 1, 0, texts.length, 0]);
  });

  test("an expanded post shows its hash and signers, and can be verified in the browser", async () => {
    const post = bob.page.locator(".conclave-post").first();
    await post.locator(".conclave-receipt").click();
    assert.match(await post.getByTestId("record-hash").textContent(), /^rch_[A-Za-z0-9_-]{43}$/);
    assert.equal(await post.getByTestId("action-signers").locator("dt").count(), 2);
    assert.equal(await post.getByTestId("durability-signers").locator("dt").count(), 2);
    await post.getByTestId("verify").click();
    await post.getByTestId("verdict").waitFor();
    assert.equal(await post.getByTestId("verdict").getAttribute("data-valid"), "true");
    const own = alice.page.locator(".conclave-post").first();
    await own.locator(".conclave-receipt").click();
    assert.equal(
      await own.getByTestId("record-hash").textContent(),
      await post.getByTestId("record-hash").textContent(),
    );
  });

  test("both windows show the same safety number and picture", async () => {
    const [ofAlice, ofBob] = await Promise.all(
      [alice, bob].map(async ({ page }) => {
        await page.getByTestId("safety-summary").click();
        return [
          await page.getByTestId("safety-number").textContent(),
          await page.getByTestId("safety-picture").evaluate((canvas) => canvas.toDataURL()),
        ];
      }),
    );
    assert.match(ofAlice[0], /^\d{5}( \d{5}){11}$/);
    assert.deepEqual(ofAlice, ofBob);
  });

  // CONV-D01, CONV-D05
  test("concurrent posts from both members are certified in the same order in both windows", async () => {
    await Promise.all([alice.say("from alice"), bob.say("from bob")]);
    const order = await until("two more certified posts", async () => {
      const posts = await alice.posts();
      const isDone = posts.length === texts.length + 2 && posts.every(({ stage }) => stage === "certified");
      return isDone && posts.slice(-2).map(({ text }) => text);
    });
    assert.deepEqual(order.toSorted(), ["from alice", "from bob"]);
    await alice.holds(grownBy(...order));
    await bob.holds(texts);
  });

  test("pressing Enter to confirm an IME composition does not send the post", async () => {
    const input = alice.field;
    await input.fill("日本");
    await input.dispatchEvent("keydown", { key: "Enter", isComposing: true });
    // Safari fires the events in this order.
    await input.dispatchEvent("compositionend");
    await input.dispatchEvent("keydown", { key: "Enter", keyCode: 229 });
    assert.equal(await input.inputValue(), "日本");
    await input.fill("日本語");
    await input.press("Enter");
    await bob.holds(grownBy("日本語"));
    await alice.holds(texts);
  });

  test("clicking Send during an IME composition sends the composed text once", async () => {
    const session = await alice.page.context().newCDPSession(alice.page);
    await alice.field.fill("안녕");
    await session.send("Input.imeSetComposition", { text: "하", selectionStart: 1, selectionEnd: 1 });
    const hasEnded = alice.field.evaluate(
      (field) => new Promise((end) => field.addEventListener("compositionend", () => end())),
    );
    await alice.sendButton.click();
    await hasEnded;
    assert.equal(await alice.field.inputValue(), "");
    await bob.holds(grownBy("안녕하"));
  });

  test("a post over the byte limit stays in the field, and double-clicking Send sends a long post once", async () => {
    await alice.field.fill("語".repeat(25_000));
    await alice.field.press("Enter");
    assert.match(await alice.alert(), /too long for one post/);
    assert.equal((await alice.field.inputValue()).length, 25_000);
    const text = "word.".repeat(5_000);
    await alice.field.fill(text);
    await alice.sendButton.dblclick();
    await alice.say("after the long one");
    await bob.holds(grownBy(text, "after the long one"));
  });

  test("a file is sent with text, shows transfer progress, and is downloaded once", async () => {
    const file = { name: "quote\u202efdp.txt", mimeType: "text/plain", buffer: randomBytes(300_000) };
    const isTransfer = (request) => new URL(request.url()).pathname.startsWith("/files/");
    /** Pauses the page's file transfers until the returned function is called. */
    const hold = async ({ page }) => {
      const { promise, resolve } = Promise.withResolvers();
      // Ignore errors, because `route.continue()` fails if the transfer has been cancelled.
      await page.route("**/files/**", (route) => promise.then(() => route.continue()).catch(() => undefined));
      return resolve;
    };
    const releaseUpload = await hold(alice);
    const releaseDownload = await hold(bob);
    const downloads = [];
    bob.page.on("request", (request) => isTransfer(request) && downloads.push(request));

    const row = alice.page.locator(".conclave-post", { hasText: "the quote" });
    await alice.page.locator(".conclave-field [type=file]").setInputFiles(file);
    await alice.say("the quote");
    await row.getByRole("progressbar", { name: "Uploading" }).waitFor();
    await assertAccessible(alice.page);
    await row.getByRole("button", { name: "Edit" }).click();
    await alice.page.locator(".conclave-tray").getByRole("button", { name: "Remove" }).waitFor();
    assert.equal(await alice.field.inputValue(), "the quote", "editing brings back the draft");
    await alice.sendButton.click();
    releaseUpload();
    await bob.holds(grownBy("the quote"));
    await alice.holds(texts);

    const card = bob.page.locator(".conclave-attachment");
    assert.equal(await card.textContent(), "quotefdp.txt300 kBDownload");
    releaseDownload();
    await until("the file to be saved", async () => (await countSavedFiles(bob.page)) === 1);
    const [download] = await Promise.all([bob.page.waitForEvent("download"), card.getByRole("button").click()]);
    assert.ok(fs.readFileSync(await download.path()).equals(file.buffer));
    assert.equal(download.suggestedFilename(), "quotefdp.txt");
    assert.equal(downloads.length, 1);
  });

  test("an attachment can be removed before sending, and a file can be sent without text", async () => {
    const attach = (name) =>
      alice.page
        .locator(".conclave-field [type=file]")
        .setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(name) });
    await attach("wrong.txt");
    await alice.page.getByRole("button", { name: "Remove wrong.txt" }).click();
    await alice.say("no file");
    await bob.holds(grownBy("no file"));
    await attach("alone.txt");
    await alice.sendButton.click();
    await bob.holds(grownBy(""));
    await alice.holds(texts);
    assert.deepEqual((await bob.page.locator(".conclave-attachment bdi").allTextContents()).slice(1), ["alone.txt"]);
  });

  test("a file post that waits offline stays separate from the next draft, and is then sent once", async () => {
    const { page } = alice;
    const file = { name: "offline.txt", mimeType: "text/plain", buffer: Buffer.from("offline") };
    await page.context().setOffline(true);
    await page.locator(".conclave-field [type=file]").setInputFiles(file);
    await alice.say("with a file");
    await alice.field.fill("the next draft");
    await page.locator(".conclave-post", { hasText: /with a file.*offline\.txt.*Waiting to be sent/ }).waitFor();
    await page.locator(".conclave-summary", { hasText: "Unsent post" }).waitFor();
    await assertAccessibleInBothThemes(page);

    await page.context().setOffline(false);
    await alice.holds(grownBy("with a file"));
    await sendWithEnter(alice.page);
    await bob.holds(grownBy("the next draft"));
  });

  test("a run of 14,000 combining marks is truncated and clipped to its post", async () => {
    await alice.say(`x${"\u030d".repeat(14_000)}`);
    await bob.holds(grownBy(`x${"\u030d".repeat(8)}⟨U+030D and 13991 more hidden⟩`));
    await alice.holds(texts);
    // Check the style rather than the pixels, which would prove nothing on a machine whose fonts do not stack combining
    // marks.
    assert.equal(
      await bob.page
        .locator(".conclave-post-text")
        .last()
        .evaluate((text) => getComputedStyle(text).overflow),
      "hidden",
    );
  });
});
