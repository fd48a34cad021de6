// Tests attached files in Chromium: transfers from any tab and from another origin, the stored copy, matching
// files on the verification page, and pictures.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Endpoint, withContext } from "../../target/client-package/dist/node.js";
import { fingerprintOf } from "../../target/client-package/dist/verify.js";
import { assertAccessible } from "../support/accessibility.mjs";
import { AgentWindow } from "../support/browser.mjs";
import { waitForPaint } from "../support/chat_page.mjs";
import { PICTURES } from "../support/pictures.mjs";
import { programOpener } from "../support/programs.mjs";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const pictureFile = (format) => new File([PICTURES[format]], `a.${format}`);

/**
 * Waits until `count` pictures are drawn, then returns the size and first pixel of each, with every colour channel
 * rounded to 0 or 1.
 */
async function drawnOn(page, count) {
  const canvases = page.locator("figure canvas:visible");
  await until(`${count} pictures`, async () => (await canvases.count()) === count);
  return canvases.evaluateAll((all) =>
    all.map(
      (one) =>
        `${one.width}x${one.height} ${one
          .getContext("2d")
          .getImageData(0, 0, 1, 1)
          .data.map((value) => value >> 7)}`,
    ),
  );
}

describe("attached files in the browser", () => {
  const suite = inBrowser({ shards: 1, variables: { CONCLAVE_FILES_ENABLED: "true" } });
  const { tabs, open } = tabHelpers(suite);
  const program = programOpener(suite);

  test("a request for a file embedded in a third-party page is rejected with 403", async () => {
    const { digest } = (await (await program("lure")).attach(new Blob(["large"]))).value;
    const file = `${suite.deployment.url}/files/${digest}`;
    assert.equal((await fetch(file)).status, 200);
    const page = await suite.browser.newPage();
    await page.goto(`${suite.deployment.url.replace("127.0.0.1", "localhost")}/client/index.js`);
    // Read the status through the DevTools protocol, because the browser hides this response from the page and from
    // `page.on("response")`.
    const session = await page.context().newCDPSession(page);
    const statuses = [];
    session.on("Network.responseReceivedExtraInfo", ({ statusCode, headers }) => {
      if (headers["x-request-id"]) statuses.push(statusCode);
    });
    await session.send("Network.enable");
    await page.evaluate((file) => void (new Image().src = file), file);
    assert.equal(await until("the answer", () => statuses[0]), 403);
    await page.close();
  });

  test("leaving the page prompts for confirmation only until the pending post is stored", async () => {
    const away = await program("away");
    await away.close();
    await using page = await suite.browser.newPage();
    // Do not use `tabs` here: it opens an image URL, and Chromium never shows the confirmation prompt for an image.
    await page.goto(`${suite.deployment.url}/client/index.js`);
    assert.equal(await open(page, "leaver"), undefined);
    // The upload never ends, so the post stays in the outbox.
    await page.route("**/files/*", () => undefined);
    await page.evaluate(async (to) => {
      const { conversation } = await import("/client/app.js");
      const file = new Blob(["%PDF"]);
      const { promise, resolve } = Promise.withResolvers();
      window.finishReading = resolve;
      file.arrayBuffer = () => promise.then(() => Blob.prototype.arrayBuffer.call(file));
      window.sent = conversation(window.endpoint, to).send("the order", { files: [file] });
    }, away.address);
    // Browsers show the prompt only if the user has interacted with the page.
    await page.mouse.click(1, 1);
    const question = page.waitForEvent("dialog");
    await page.evaluate(() => void setTimeout(() => location.reload()));
    await (await question).dismiss();

    await page.evaluate(() => (window.finishReading(), window.sent));
    const questions = [];
    page.on("dialog", (dialog) => questions.push(dialog.accept()));
    await page.reload();
    assert.equal(questions.length, 0);
  });

  test("a second tab uploads cross-origin with progress, and tabs share their files until deleteStore()", async () => {
    const url = suite.deployment.url.replace("127.0.0.1", "localhost");
    const [owner, other] = await tabs(2, "sender", { url });
    await other.route("**/files/*", () => other.evaluate(() => window.giveUp()), { times: 1 });
    const { part, progress, cancelled } = await other.evaluate(async () => {
      const file = new File([new Uint8Array(3 << 20).fill(7)], "sevens.png", { type: "image/png" });
      const progress = [];
      const stop = new AbortController();
      window.giveUp = () => stop.abort(new RangeError("enough"));
      const cancelled = await window.endpoint.attach(new Blob(["held"]), { signal: stop.signal }).catch(String);
      const part = await window.endpoint.attach(file, { onProgress: (report) => progress.push(report) });
      return { part, progress, cancelled };
    });
    assert.deepEqual([cancelled, progress.at(-1)], ["RangeError: enough", { bytes: 3 << 20, total: 3 << 20 }]);
    const receiver = await program("receiver");
    assert.ok(Buffer.alloc(3 << 20, 7).equals(await (await receiver.download(part.value)).bytes()));

    const download = (page, file) =>
      page.evaluate(
        (file) =>
          window.endpoint.download(file).then(
            ({ size, type }) => `${size} ${type}`,
            ({ name, code }) => `${name} ${code}`,
          ),
        file,
      );
    const script = (await receiver.attach(new Blob(["<script></script>"], { type: "text/html" }))).value;
    assert.equal(await download(other, script), "17 application/octet-stream");
    assert.equal(await download(other, { ...script, digest: script.sha256 }), "ConclaveError not-found");
    await owner.route("**/files/*", (route) => route.abort());
    assert.equal(await download(owner, part.value), `${3 << 20} image/png`);
    assert.equal(await download(owner, script), "17 application/octet-stream");

    await other.evaluate(() => window.endpoint.close());
    const kept = await owner.evaluate(async (url) => {
      const names = async () => (await indexedDB.databases()).filter(({ name }) => name.endsWith(" files")).length;
      const before = await names();
      await window.endpoint.close();
      await (await import("/client/index.js")).Endpoint.deleteStore({ url, name: "sender" });
      return [before, await names()];
    }, url);
    assert.deepEqual(kept, [1, 0]);
  });

  test("the verification page notes a missing attachment and reports a mismatched one as an error", async () => {
    const buyer = await program("buyer");
    const seller = await program("seller");
    const part = await seller.attach(new File(["pay 5"], "contract.pdf", { type: "application/pdf" }));
    await seller.send(buyer.address, withContext([part], { at: seller.now(), after: null }));
    await buyer.inbox({ follow: true }).next();
    const exported = await seller.export(buyer.address, { confirm: true, timeoutMs: DEFAULT_DEADLINE_MS });
    const file = (name, content) => ({ name, mimeType: "application/octet-stream", buffer: Buffer.from(content) });
    const history = file("deal.jsonl", await exported.bytes());

    const page = await suite.browser.newPage();
    await page.goto(`${suite.deployment.url}/verify/`);
    const verdict = (expected, hasText) =>
      page.locator(`.report-outcome:focus:has([data-verdict="${expected}"])`, { hasText }).waitFor();
    await page.getByTestId("file").setInputFiles([file("contract.pdf", "pay 9"), history]);
    await verdict("wrong-file");
    await page.getByTestId("summary").getByText("a supplied file does not match any attachment").waitFor();
    await page.getByTestId("key").fill(await fingerprintOf(await seller.registryKey()));
    await page.keyboard.press("Enter");
    await page.getByText("The file comes from the server you expected").waitFor();
    await verdict("wrong-file");
    assert.equal(await page.getByTestId("verdict").getAttribute("data-tone"), "bad");
    assert.match(await page.getByTestId("post").textContent(), /contract\.pdfNote: File 1: It was not supplied/);
    assert.ok((await page.getByTestId("attachments").textContent()).includes(`SHA-256 ${part.value.sha256}`));
    await assertAccessible(page);
    await page.getByTestId("attached-files").setInputFiles(file("contract.pdf", "pay 5"));
    await verdict("verified", "This message is signed by");
    assert.equal(await page.locator('[data-file="matches"]').count(), 1);
    assert.equal(await page.getByTestId("mark").count(), 0);

    await page.getByTestId("file").setInputFiles(history);
    await verdict("key-unchecked");
    await page.getByTestId("key").fill(await fingerprintOf(await seller.registryKey()));
    await page.keyboard.press("Enter");
    await verdict("verified", "Read the note on message 1");
    assert.equal(await page.getByTestId("mark").getAttribute("data-kind"), "unchecked-file");
  });

  test("the chat and report draw pictures alike: format detected from bytes, upright, static, on white", async () => {
    const context = await suite.browser.newContext({ colorScheme: "dark", viewport: { width: 400, height: 2_000 } });
    const viewer = await AgentWindow.open(context, suite.deployment.url, "viewer");
    const { page } = viewer;
    const painter = await program("painter");
    const files = [
      ...["png", "jpeg", "gif"].map(pictureFile),
      new File([PICTURES.webp], "a.pdf", { type: "application/pdf" }),
      new File(['<svg xmlns="http://www.w3.org/2000/svg" width="4" height="2"/>'], "svg.png", { type: "image/png" }),
    ];
    const parts = await Promise.all(files.map((file) => painter.attach(file)));
    await painter.send("agent:viewer", parts);
    await viewer.join(painter.address);
    await page.getByRole("button", { name: "Accept" }).click();
    await page.getByText("cannot be shown as a picture").waitFor();
    await page.getByRole("button", { name: "Download a.pdf" }).press("Enter");
    const expected = ["1,1,1", "0,0,0", "1,0,0", "1,0,0"].map((colour) => `4x2 ${colour},1`);
    assert.deepEqual(await drawnOn(page, 4), expected);
    await assertAccessible(page);

    // This part has the content hash of a supplied file, but its digest refers to a different upload.
    const unsent = { ...parts[0], value: { ...parts[0].value, digest: parts[1].value.digest } };
    await painter.send("agent:viewer", [unsent, parts[1]]);
    const supplied = [new File([await painter.export("agent:viewer")], "deal.jsonl"), ...files];
    const upload = async (file) => ({ name: file.name, mimeType: file.type, buffer: Buffer.from(await file.bytes()) });
    await page.goto(`${suite.deployment.url}/verify/`);
    await page.getByTestId("file").setInputFiles(await Promise.all(supplied.map(upload)));
    assert.deepEqual(await drawnOn(page, 4), expected);
    assert.deepEqual(await page.getByText(/^See file/).allTextContents(), ["See file 2 of message 1."]);
  });

  test("a picture downloads once when near the viewport, but only on request if a stranger sent it", async () => {
    const context = await suite.browser.newContext({ viewport: { width: 1_280, height: 1_200 } });
    const member = await AgentWindow.open(context, suite.deployment.url, "member");
    const { page } = member;
    const friend = await program("friend");
    const guest = await program("guest");
    let downloads = 0;
    await context.route("**/files/*", (route) =>
      (downloads += 1) === 2 ? route.fulfill({ status: 404 }) : route.continue(),
    );
    await friend.send("agent:member", "Hello");
    await member.join(friend.address);
    await page.getByRole("button", { name: "Accept" }).click();
    await page.getByRole("button", { name: "Accept" }).waitFor({ state: "detached" });
    const send = (author, content) => author.send("group:friend,guest,member", content);
    await send(friend, "I have brought a guest");
    await member.join("group:friend,guest,member");
    await send(guest, [await guest.attach(pictureFile("gif")), await guest.attach(pictureFile("webp"))]);
    await send(friend, [await friend.attach(pictureFile("png"))]);
    await drawnOn(page, 1);
    assert.equal(downloads, 1);

    const frame = page.locator("figure").first();
    const { height } = await frame.boundingBox();
    await page.getByRole("button", { name: "Show picture a.gif" }).click();
    await frame.getByText("This picture has expired.").waitFor();
    await frame.getByRole("button", { name: "Try again" }).press("Enter");
    await drawnOn(page, 2);
    assert.equal(Math.round((await frame.boundingBox()).height), Math.round(height));
    await member.say("Welcome");
    await drawnOn(page, 3);

    await member.say("far\n".repeat(200));
    await page.locator('.conclave-post[data-status="certified"]', { hasText: "far" }).waitFor();
    await drawnOn(page, 0);
    await page.getByRole("log").evaluate((log) => log.scrollTo(0, 0));
    await drawnOn(page, 3);
    assert.equal(downloads, 4);
  });

  describe("a large picture", () => {
    let page, forger;
    const enlarge = () => page.getByRole("button", { name: "Enlarge a.png" });

    /**
     * Waits until the canvas fills `frame` at exactly one canvas pixel per device pixel, and returns the canvas's
     * width.
     */
    const widthFitting = (frame) =>
      until("the picture to fit its frame", () =>
        frame.locator("canvas").evaluate(({ width, offsetWidth, parentElement: { clientWidth, clientHeight } }) => {
          const side = Math.min(clientWidth, clientHeight);
          return offsetWidth === side && width === Math.round(devicePixelRatio * side) && width;
        }),
      );

    before(async () => {
      const context = await suite.browser.newContext({ viewport: { width: 260, height: 1_200 } });
      const payer = await AgentWindow.open(context, suite.deployment.url, "payer");
      page = payer.page;
      forger = await Endpoint.open({ url: suite.deployment.url, name: "forger", store: ":memory:" });
      // Draw a picture that is black except for every fifth row. A browser's own downscaling would keep only those
      // rows.
      const url = await page.evaluate(() => {
        const canvas = Object.assign(document.createElement("canvas"), { width: 1_200, height: 1_200 });
        for (let top = -2; top < 1_200; top += 5) canvas.getContext("2d").fillRect(0, top, 1_200, 4);
        return canvas.toDataURL();
      });
      await forger.send("agent:payer", [await forger.attach(new File([await (await fetch(url)).blob()], "a.png"))]);
      await payer.join(forger.address);
      await page.getByRole("button", { name: "Accept" }).click();
    });
    after(() => forger?.close());

    test("a picture is redrawn when its frame is resized or the device pixel ratio changes", async () => {
      const frame = page.locator("figure");
      const narrow = await widthFitting(frame);
      await page.setViewportSize({ width: 1_280, height: 1_200 });
      const wide = await widthFitting(frame);
      assert.ok(narrow < wide, `${narrow} and ${wide} pixels`);
      const cdp = await page.context().newCDPSession(page);
      try {
        for (const deviceScaleFactor of [0.5, 2]) {
          // The page's width changes too, as in a real zoom, because Chromium's emulation may not update media queries
          // otherwise. The frame keeps its size at both widths, so only the density can cause the redraw.
          const screen = { width: 2_000 / deviceScaleFactor, height: 1_200, deviceScaleFactor, mobile: false };
          await cdp.send("Emulation.setDeviceMetricsOverride", screen);
          assert.equal(await widthFitting(frame), deviceScaleFactor * wide);
        }
      } finally {
        await cdp.detach();
      }
      await page.setViewportSize({ width: 260, height: 1_200 });
      assert.equal(await widthFitting(frame), narrow);
    });

    test("an image's file name is followed by a `Picture` label, so it cannot be mistaken for post text", () =>
      page.locator(".conclave-attachment small", { hasText: /^Picture · \d/ }).waitFor());

    test("downscaling uses every pixel, so an image hidden in every fifth row does not replace a picture", async () => {
      await page.setViewportSize({ width: 1_280, height: 1_200 });
      await widthFitting(page.locator("figure"));
      assert.deepEqual(await drawnOn(page, 1), ["240x240 0,0,0,1"]);
    });

    test("an enlarged picture shows a disclaimer and closes with Escape, Close or a backdrop click", async () => {
      await page.setViewportSize({ width: 1_280, height: 1_200 });
      const dialog = page.getByRole("dialog", { name: "a.png" });
      const disclaimer = page.getByText("may see this picture at a different size");
      assert.equal(await disclaimer.count(), 0);
      for (const close of [
        () => assertAccessible(page).then(() => page.keyboard.press("Escape")),
        () => dialog.getByRole("button", { name: "Close" }).press("Enter"),
        () => page.mouse.click(5, 600),
      ]) {
        await enlarge().press("Enter");
        assert.ok((await widthFitting(dialog)) > 1_000);
        await dialog.locator("canvas").click();
        await disclaimer.waitFor();
        await close();
        await page.locator("dialog").waitFor({ state: "detached" });
        assert.ok(await enlarge().evaluate((button) => button.matches(":focus")));
      }
    });

    test("a post that arrives while an enlarged picture covers the chat stays unread", async () => {
      const badge = page.locator(".conclave-badge");
      await enlarge().click();
      await forger.send("agent:payer", "The price has doubled");
      await page.locator('.conclave-post[data-status="certified"]', { hasText: "has doubled" }).waitFor();
      // The "New" line appears only if the post arrived unseen.
      await page.locator(".conclave-first-new + .conclave-post", { hasText: "has doubled" }).waitFor();
      await badge.waitFor();
      await page.keyboard.press("Escape");
      await badge.waitFor({ state: "detached" });
    });

    test("a failed redraw keeps the previous picture, unless it has too many pixels for its frame", async () => {
      const frame = page.locator("figure");
      await page.setViewportSize({ width: 300, height: 1_200 });
      await waitForPaint(page);
      const before = await widthFitting(frame);
      await page.evaluate(() => {
        window.createImageBitmap = () => ((window.hasFailed = true), Promise.reject(new Error("out of memory")));
      });
      await page.setViewportSize({ width: 1_280, height: 1_200 });
      await page.waitForFunction(() => window.hasFailed);
      await waitForPaint(page);
      assert.deepEqual(await drawnOn(page, 1), [`${before}x${before} 0,0,0,1`]);
      await page.setViewportSize({ width: 260, height: 1_200 });
      await frame.getByText("cannot be shown as a picture").waitFor();
    });
  });
});
