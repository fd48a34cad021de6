// Tests the verify page, which checks an exported history.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { Endpoint, withContext } from "../../target/client-package/dist/node.js";
import { fingerprintOf } from "../../target/client-package/dist/verify.js";
import { assertAccessible, assertAccessibleInBothThemes } from "../support/accessibility.mjs";
import { collectErrors } from "../support/browser.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";
import { loginToken, WITH_USERS } from "../support/users.mjs";

const read = (file) => fs.readFileSync(new URL(`../../${file}`, import.meta.url), "utf8");
const sample = read("www/verify/sample.jsonl");

const press = (page, name) => page.getByRole("button", { name }).press("Enter");
const verdict = (page, expected, hasText) =>
  page.locator(`.report-outcome:focus [data-verdict="${expected}"]`, { hasText }).waitFor();
/** Returns the lines of text in the verdict box. */
const boxLines = async (page) => (await page.getByTestId("verdict").innerText()).split(/\n+/);
/** Returns the name of the hue of an element's CSS colour property: grey, red, yellow, green or blue. */
const colourOf = (locator, property) =>
  locator.evaluate((element, property) => {
    const canvas = document.createElement("canvas").getContext("2d");
    canvas.fillStyle = getComputedStyle(element)[property];
    canvas.fillRect(0, 0, 1, 1);
    const [red, green, blue] = canvas.getImageData(0, 0, 1, 1).data;
    const strongest = Math.max(red, green, blue);
    if (strongest - Math.min(red, green, blue) < 6) return "grey";
    if (strongest === red) return green - blue > (red - blue) / 3 ? "yellow" : "red";
    return strongest === green ? "green" : "blue";
  }, property);
const boxColour = (page) => colourOf(page.getByTestId("verdict"), "backgroundColor");
const boxSign = (page) => page.getByTestId("verdict").locator("h2").getAttribute("data-sign");
const choose = (page, text, name = "history.jsonl") =>
  page.getByTestId("file").setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(text) });
/** The part of a phone's screen that the browser's own bars leave visible. */
const PHONE = { width: 360, height: 640 };
async function assertFirstMessageOnScreen(page) {
  const { y, height } = await page.locator("[data-testid=post] > blockquote").first().boundingBox();
  assert.ok(y + height <= PHONE.height, `the first message ends ${y + height} pixels down the screen`);
}
async function enterKey(page, key) {
  await page.getByTestId("key").fill(key);
  await page.keyboard.press("Enter");
}

describe("the verify page", () => {
  const suite = inBrowser({ shards: 1 });
  const folder = temporaryFolder();
  after(() => folder.remove());

  async function open(options, url = `${suite.deployment.url}/verify/`) {
    const page = await suite.browser.newPage(options);
    await page.goto(url);
    return page;
  }

  test("a saved copy of the page verifies the samples offline, by keyboard, with no requests", async () => {
    const online = await open();
    assert.equal(
      await online.evaluate(() =>
        fetch("/favicon.svg").then(
          () => "sent",
          () => "forbidden",
        ),
      ),
      "forbidden",
    );
    const [download] = await Promise.all([
      online.waitForEvent("download"),
      online.getByRole("link", { name: "Save this page" }).click(),
    ]);
    const saved = path.join(folder.path, download.suggestedFilename());
    await download.saveAs(saved);

    const page = await open({ offline: true }, pathToFileURL(saved).href);
    const problems = collectErrors(page, "saved");
    page.on("request", (request) => problems.push(request.url()));
    await press(page, "Conversation");
    await verdict(page, "key-unchecked", "anyone could have made this file");
    assert.match(await page.getByTestId("completeness").textContent(), /according to all members/);
    assert.match(await page.getByTestId("post").nth(1).textContent(), /^2\. supplier.*4,800/);
    assert.match(await page.getByTestId("signers").innerText(), /^buyer\s+all\s+all$/m);
    await assertAccessible(page);
    await press(page, "Price changed");
    await verdict(page, "failed", "was changed");
    assert.equal(await page.getByTestId("post").count(), 1);
    await press(page, "End cut off");
    await verdict(page, "failed", "cut short");
    assert.deepEqual(problems, []);
  });

  test("the verdict prompts for the fingerprint and turns green only once it matches", async () => {
    const page = await open({ viewport: PHONE });
    await press(page, "Conversation");
    await verdict(page, "key-unchecked");
    await assertFirstMessageOnScreen(page);
    assert.equal(await page.locator("[data-tone=full]").count(), 0);
    assert.deepEqual([await boxColour(page), await boxSign(page)], ["yellow", "!"]);
    await press(page, "Compare the fingerprint");
    await page.locator("#key:focus").waitFor();
    await press(page, "Use this fingerprint");
    await verdict(page, "verified");
    assert.equal(await page.locator(".report-finding[data-tone=full]").count(), 6);
    assert.deepEqual([await boxColour(page), await boxSign(page)], ["green", "✓"]);
    await assertFirstMessageOnScreen(page);
    await page.locator(".report-outcome", { hasText: "Only the server vouches for the names." }).waitFor();
    await press(page, "Price changed");
    await verdict(page, "failed", "Do not rely on this file. Ask the sender for the original");
    assert.deepEqual([await boxColour(page), await boxSign(page)], ["red", "✕"]);
  });

  test("a dropped file verifies only with the right fingerprint, and a keyless file prompts for a key", async () => {
    const page = await open();
    await page.evaluate((text) => {
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([text], "dropped.jsonl"));
      document.dispatchEvent(new DragEvent("drop", { dataTransfer }));
    }, sample);
    await verdict(page, "key-unchecked");
    await enterKey(page, "1234");
    await page.getByRole("alert").filter({ hasText: "not a fingerprint" }).waitFor();
    await enterKey(page, "0".repeat(32));
    await verdict(page, "failed", "does not match");
    await enterKey(
      page,
      await fingerprintOf({ crv: "Ed25519", kty: "OKP", x: JSON.parse(sample.split("\n")[0]).registryKey }),
    );
    await verdict(page, "verified");

    await choose(page, read("crates/conversation/tests/export/history.jsonl"));
    await verdict(page, "failed", "without a key");
    await enterKey(page, read("crates/conversation/tests/export/registry.json"));
    await verdict(page, "has-warnings", /does not prove that the conversation is complete.*the file has no timestamp/);
    assert.equal(await boxColour(page), "yellow");
    assert.equal((await boxLines(page)).length, 3);
  });

  test("the findings start collapsed and are expanded when the report is printed", async () => {
    const page = await open();
    await press(page, "Conversation");
    await verdict(page, "key-unchecked");
    assert.equal(await page.getByTestId("completeness").isVisible(), false);
    await page.pdf();
    assert.equal(await page.getByTestId("completeness").isVisible(), true);
    await assertAccessible(page);
  });

  test("the page accepts a file passed from another page, and a slow check can be cancelled", async () => {
    const other = await open({}, `${suite.deployment.url}/favicon.svg`);
    const handOver = (text) =>
      void window.open(`/verify/#${URL.createObjectURL(new Blob([text]))}`, "_blank", "noopener");
    const [page] = await Promise.all([other.context().waitForEvent("page"), other.evaluate(handOver, sample)]);
    await verdict(page, "key-unchecked");
    await page.evaluate(() => void (File.prototype.stream = () => new ReadableStream()));
    await choose(page, sample);
    await page.getByRole("progressbar").waitFor();
    await press(page, "Cancel");
    await page.getByRole("progressbar").waitFor({ state: "hidden" });
    assert.equal(await page.getByTestId("verdict").isVisible(), false);
  });

  test("the progress bar never moves backwards while two files are verified", async () => {
    const page = await open();
    await page.locator("#progress").evaluate((bar) => {
      window.values = [];
      Object.defineProperty(bar, "value", {
        set(value) {
          window.values.push(value);
        },
      });
    });
    const file = { name: "history.jsonl", mimeType: "text/plain", buffer: Buffer.from(sample) };
    await page.getByTestId("file").setInputFiles([file, file]);
    await page.getByTestId("comparison").waitFor();
    const values = await page.evaluate(() => window.values);
    // Intermediate values depend on the machine's speed, and the end of a file may be reported twice.
    assert.deepEqual([...new Set(values.filter((value) => value === 0.5 || value === 1))], [0.5, 1]);
    assert.deepEqual(
      values,
      values.toSorted((one, other) => one - other),
    );
  });

  test("a reply that missed a newer post shows a quotation and a note, and the export still verifies", async (t) => {
    const agent = (name) =>
      Endpoint.open({ url: suite.deployment.url, name, store: path.join(folder.path, `${name}.db`) });
    const mallory = await agent("mallory");
    const bob = await agent("bob");
    t.after(() => Promise.all([mallory.close(), bob.close()]));
    await mallory.send(bob.address, "Is the office open?");
    const { hash } = (await bob.messages().next()).value.message;
    await mallory.send(bob.address, "Do you accept my invoice of 50,000?");
    await bob.send(mallory.address, withContext("Yes", { at: bob.now(), after: hash, replyTo: hash }));
    await mallory.messages().next();

    const page = await open();
    await choose(page, await (await mallory.export(bob.address, { confirm: true })).text());
    await verdict(page, "key-unchecked");
    await enterKey(page, await fingerprintOf(await bob.registryKey()));
    await verdict(page, "verified", /Complete as of .*Read the note on message 3 before you rely on that message/);
    assert.equal(await boxColour(page), "green");
    assert.match(await page.getByTestId("warnings").textContent(), /Check the note on message 3/);
    assert.match(
      await page.getByTestId("post").last().textContent(),
      /Is the office open\?YesNote: Written without seeing message 2\./,
    );
    assert.equal(await colourOf(page.getByTestId("mark"), "color"), "blue");
    assert.equal(await page.locator("[data-tone=caution], .report-warned").count(), 0);
    assert.doesNotMatch(await page.getByTestId("messages").textContent(), /conclave|\{/);
    await assertAccessibleInBothThemes(page);

    await t.test("without the other member's confirmation, the verdict box is grey and has no symbol", async () => {
      await choose(page, await (await mallory.export(bob.address)).text());
      await verdict(page, "key-unchecked");
      await enterKey(page, await fingerprintOf(await bob.registryKey()));
      await verdict(page, "open-ended");
      assert.deepEqual(await boxLines(page), [
        "These 3 messages, in this order, are signed by bob and mallory, but bob has not confirmed that there are no later messages",
        "Later messages may be missing. Ask bob for their export.",
        "Read the note on message 3 before you rely on that message.",
      ]);
      assert.deepEqual([await boxColour(page), await boxSign(page)], ["grey", null]);
      assert.equal(await page.locator("[data-tone=caution], .report-warned").count(), 0);
      await assertAccessibleInBothThemes(page);
    });
  });

  test("comparing both members' exports reports which is longer and shows the extra messages", async (t) => {
    const agent = (name) => Endpoint.open({ url: suite.deployment.url, name, store: ":memory:" });
    const ann = await agent("ann");
    const ben = await agent("ben");
    t.after(() => Promise.all([ann.close(), ben.close()]));
    const upload = async (name, file) => ({ name, mimeType: "text/plain", buffer: Buffer.from(await file.text()) });
    const { hash } = await ann.send(ben.address, withContext("Ten chairs?", { at: ann.now(), after: null }));
    await ben.send(ann.address, withContext("Yes", { at: ben.now(), after: hash }));
    const bens = await upload("ben.jsonl", await ben.export(ann.address));
    await ben.send(ann.address, withContext("They will be a month late", { at: ben.now(), after: hash }));
    await until("Ann to have the post", async () => (await ann.history(ben.address)).total === 3);
    const anns = await upload("ann.jsonl", await ann.export(ben.address, { confirm: true }));

    const page = await open();
    const compared = (kind, hasText) => page.locator(`[data-comparison="${kind}"]:focus`, { hasText }).waitFor();
    // Adding a file that no message refers to changes the verdict on both exports, but must not hide the warning that
    // the server's key is unchecked.
    const stray = await upload("offer.txt", new Blob(["an offer"]));
    for (const files of [
      [bens, anns, stray],
      [bens, anns],
    ]) {
      await page.getByTestId("file").setInputFiles(files);
      await page.locator(`[data-verdict="${files.includes(stray) ? "wrong-file" : "key-unchecked"}"]`).waitFor();
      await compared("longer", /File 2 is longer by 1 message.*anyone could have made both/);
    }
    await enterKey(page, await fingerprintOf(await ann.registryKey()));
    await page.locator('[data-verdict="verified"]', { hasText: "These 3 messages" }).waitFor();
    const sections = () => page.locator("[data-testid=messages] :is(h2, blockquote)").allTextContents();
    assert.deepEqual(await sections(), [
      ...["Only in file 2", "They will be a month late"],
      ...["In both files", "Ten chairs?", "Yes"],
    ]);
    await assertAccessible(page);

    await page.getByTestId("other-file").setInputFiles(await upload("sample.jsonl", new Blob([sample])));
    await compared("invalid", "File 2 did not pass the check");
    await page.locator('[data-verdict="failed"]', { hasText: "The server does not match" }).waitFor();

    // Ben's file is grey and Ann's is green.
    const unconfirmed = await upload("ben.jsonl", await ben.export(ann.address));
    for (const files of [
      [unconfirmed, anns],
      [anns, unconfirmed],
    ]) {
      await page.getByTestId("file").setInputFiles(files);
      await page.locator('[data-verdict="key-unchecked"]:visible').waitFor();
      await enterKey(page, await fingerprintOf(await ann.registryKey()));
      await compared("same", `The report below covers file ${files.indexOf(anns) + 1}`);
      await page.locator('[data-verdict="verified"]:visible').waitFor();
    }

    const { file: excerpt } = await ann.excerpt(ben.address, { from: 1, to: 1 });
    await page.getByTestId("file").setInputFiles([await upload("excerpt.jsonl", excerpt), anns]);
    await compared("longer", "File 2 is longer by 2 messages");
    assert.deepEqual(await sections(), [
      ...["Only in file 2: earlier messages", "Ten chairs?"],
      ...["Only in file 2: later messages", "They will be a month late"],
      ...["In both files, numbered as in file 2", "Yes"],
    ]);
  });

  test("an altered file is named and red in a comparison, and the other file's verdict is withheld", async () => {
    const upload = (name, text) => ({ name, mimeType: "text/plain", buffer: Buffer.from(text) });
    const files = [upload("ours.jsonl", sample), upload("theirs.jsonl", sample.replace("4,800", "3,800"))];
    const page = await open();
    for (const [number, chosen] of [
      [2, files],
      [1, files.toReversed()],
    ]) {
      await page.getByTestId("file").setInputFiles(chosen);
      const box = page.locator("[data-comparison=invalid]:focus .report-verdict");
      await box.filter({ hasText: `File ${number} did not pass the check` }).waitFor();
      assert.deepEqual([await colourOf(box, "backgroundColor"), await boxColour(page)], ["red", "red"]);
      assert.match(
        await page.locator(".report-outcome:has([data-verdict])").textContent(),
        new RegExp(`^File ${number}: theirs\\.jsonlThis file was changed`),
      );
    }
    await assertAccessibleInBothThemes(page);
  });

  describe("with users", () => {
    let deployment;
    before(async () => {
      deployment = await Deployment.start({ shards: 1, variables: WITH_USERS });
    });
    after(() => deployment?.stop());
    const device = async (user, store) =>
      Endpoint.open({ url: deployment.url, credential: await loginToken(user), store: path.join(folder.path, store) });

    test("the page warns when two files have different keys for the same user", async () => {
      await using ann = await device("ann", "ann.db");
      await using ben = await device("ben", "ben.db");
      await using impostor = await device("ben", "impostor.db");
      const files = [];
      for (const [seller, text] of [
        [ben, "The price is 120"],
        [impostor, "The price is 12"],
      ]) {
        await seller.send(ann.address, text);
        const exported = await seller.export(ann.address);
        files.push({
          name: `${files.length}.jsonl`,
          mimeType: "text/plain",
          buffer: Buffer.from(await exported.text()),
        });
      }

      const page = await open();
      await page.getByTestId("file").setInputFiles(files);
      await page.locator('[data-comparison="two-keys"]:focus', { hasText: 'user "ben" has different keys' }).waitFor();
      assert.equal(
        await colourOf(page.getByTestId("comparison").locator(".report-verdict"), "backgroundColor"),
        "yellow",
      );
      assert.equal(await page.getByTestId("verdict").count(), 0);
      assert.deepEqual(await page.locator("blockquote").allTextContents(), ["The price is 120", "The price is 12"]);
      await assertAccessibleInBothThemes(page);
    });
  });

  test("HTML in a post is rendered as plain text, and a long history is printed in full", async (t) => {
    const agent = (name) =>
      Endpoint.open({ url: suite.deployment.url, name, store: path.join(folder.path, `${name}.db`) });
    const writer = await agent("writer");
    const reader = await agent("reader");
    t.after(() => Promise.all([writer.close(), reader.close()]));
    const markup = '<img src=x onerror="document.body.remove()">';
    await writer.send(reader.address, [
      { type: "text", text: `${markup}\u202e001` },
      { type: "data", value: markup + "w".repeat(500) },
    ]);
    for (let post = 0; post < 100; post += 1) await writer.send(reader.address, "more");

    const page = await open({ viewport: { width: 360, height: 740 }, colorScheme: "dark" });
    await choose(page, await (await writer.export(reader.address)).text(), markup);
    await verdict(page, "key-unchecked");
    assert.equal(await page.locator("blockquote p").first().textContent(), `${markup}⟨U+202E⟩001`);
    assert.match(
      await page.locator(".report-warned [data-testid=mark]").textContent(),
      /^Warning: Contains hidden characters/,
    );
    assert.deepEqual([await page.locator("img").count(), await page.getByTestId("post").count()], [0, 50]);
    await assertAccessible(page);
    await press(page, "Show more messages (51 left)");
    assert.match(await page.locator(":focus").textContent(), /^51\. writer/);
    await page.pdf();
    assert.equal(await page.getByTestId("post").count(), 101);
  });
});
