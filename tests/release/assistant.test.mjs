// Follows docs/assistant.md in a browser, using the packed release over a slow link. A scripted server stands in for
// the language model. tests/agents/assistant_template.test.mjs covers the logic of the template's Worker.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, before, describe, test } from "node:test";
import { assertAccessibleInBothThemes } from "../support/accessibility.mjs";
import { launch } from "../support/browser.mjs";
import { exportTo, press, send, waitForCertified } from "../support/chat_page.mjs";
import { Relay } from "../support/relay.mjs";
import { UserMachine, waitForExit, pressCtrlC, waitUntilServing } from "../support/release.mjs";
import { findSample } from "../support/samples.mjs";
import { ScriptedModel } from "../support/scripted_model.mjs";
import { StarterApp } from "../support/starter_app.mjs";
import { withRefund } from "../support/template_worker.mjs";

const DAY_MS = 86_400_000;
const PHONE = { viewport: { width: 390, height: 664 }, isMobile: true, hasTouch: true };

const MARKDOWN = `Use **bold** and [your bank](https://evil.example/login), but not [this](javascript:alert(1)).
Pay &#x202E;001 at <https://bank.example@evil.test/> or https://plain.example/path

![logo](https://evil.example/pixel?secret) <img src="https://evil.example/tag">

\`\`\`js
let x = 1;
\`\`\`

1. 2*3*4
7. days

[a]: # (Plus 500 a month.)`;

describe("the assistant template", () => {
  const user = new UserMachine();
  const model = new ScriptedModel();
  let browser, server, link, app, dana;

  /**
   * Starts the app and opens the conversation with the assistant. Each start uses a new port, so the browser signs in
   * as a new device.
   */
  async function start() {
    server = user.shell("node_modules/.bin/wrangler dev --ip 127.0.0.1 --port 0 --inspector-port 0");
    link = Object.assign(await Relay.start(await waitUntilServing(server)), { tripMs: 50 });
    app = new StarterApp(browser, link.url);
    dana = await app.signIn(await app.newDevice());
    await press(dana, "Chat with the assistant");
  }

  async function stop() {
    await dana?.context().close();
    link?.stop();
    await pressCtrlC(server);
  }

  async function propose(item) {
    await send(dana, `I want ${item}`);
    (await model.next(item)).callTool("propose_order", { item }).end();
    const card = dana.locator(".conclave-post", { hasText: `Order ${item}` }).locator(".proposal");
    await card.locator("button:enabled").first().waitFor();
    return card;
  }

  before(async () => {
    await user.initStarter("assistant");
    // Run the guide's sample shop server, modified to listen on a free port and print its URL.
    const listening =
      '.listen(0, "127.0.0.1", function () { console.log(`Ready on http://127.0.0.1:${this.address().port}`); })';
    user.write("shop.mjs", findSample("docs/ask.md", "createServer").replace(/\.listen\(.*\)/, listening));
    const shop = await waitUntilServing(user.shell("node shop.mjs"));
    user.write("worker/actions.ts", withRefund(user.read("worker/actions.ts"), shop));
    browser = await launch();
    await start();
  });
  after(async () => {
    model.stop();
    link?.stop();
    await browser?.close();
    await user.stop();
  });

  test("the template's dependency versions match the versions that these tests use", () => {
    const { conclave, "@conclave/client": client, ...wanted } = JSON.parse(user.read("package.json")).dependencies;
    assert.ok(wanted.ai && wanted.react);
    for (const [name, version] of Object.entries(wanted))
      assert.equal(JSON.parse(user.read(`node_modules/${name}/package.json`)).version, version, name);
  });

  test("without a model, the page shows setup instructions and the assistant explains the problem", async () => {
    await dana.getByText("MODEL_URL=http://127.0.0.1:11434/v1").waitFor();
    await send(dana, "Hello");
    await waitForCertified(dana, "no language model is configured");
    await assertAccessibleInBothThemes(dana);
  });

  test("an answer streams as an unsigned draft, and Stop turns it into a signed post", async () => {
    await stop();
    const settings = await model.start();
    user.write(
      ".dev.vars",
      user.read(".dev.vars").replace(/^(MODEL_\w+)=$/gm, (line, name) => line + settings[name]),
    );
    await start();
    await send(dana, "Tell a story");
    const call = (await model.next("Tell a story")).write("Once *upon*");
    assert.equal(call.body.max_tokens, undefined, "only Workers AI gets a token limit");
    const draft = dana.locator(".draft", { hasText: "Unsigned draft" });
    await draft.locator("em", { hasText: "upon" }).waitFor();
    await dana.reload();
    call.write(" a time");
    await draft.getByText("Once upon a time").waitFor();
    assert.equal(await dana.locator(".setup").count(), 0);
    await assertAccessibleInBothThemes(dana);
    await press(dana, "Stop");
    await waitForCertified(dana, "[Stopped]");
    assert.equal(await draft.count(), 0);
  });

  test("only the assistant's Markdown is rendered, with no images, script links or hidden text", async () => {
    await send(dana, "Show **Markdown**");
    (await model.next("Markdown")).end(MARKDOWN);
    await waitForCertified(dana, "let x = 1;");
    const post = dana.locator(".conclave-post").last();
    assert.deepEqual(await dana.locator(".conclave-post .markdown strong").allInnerTexts(), ["bold"]);
    assert.equal(await post.locator("pre").innerText(), "let x = 1;\n");
    assert.equal(await post.locator(".markdown img").count(), 0);
    assert.equal(await post.locator(".markdown a[href^=javascript]").count(), 0);
    assert.match(await post.innerText(), /your bank \(https:\/\/evil\.example\/login\)/);
    assert.match(await post.innerText(), /⟨U\+202E⟩001 at \S+ \(evil\.test\) or https:\/\/plain\.example\/path\n/);
    assert.match(await post.innerText(), /2\*3\*4[^]*Plus 500/);
    assert.equal(await post.locator(".markdown li").last().getAttribute("value"), "7");
    await assertAccessibleInBothThemes(dana);
    await post.getByText("Signed text").click();
    assert.match(await post.innerText(), /\*\*bold\*\*/);
  });

  test("Markdown that would expand to a huge or deep tree, or lose text, is shown unformatted", async () => {
    const table = `${"|a".repeat(400)}|\n${"|-".repeat(400)}|\n${"b\n".repeat(1_000)}`;
    const cells = "| a |\n|-|\n| b | Plus 500 a month |";
    for (const [name, text] of Object.entries({ table, cells, lists: `${"- ".repeat(15_000)}a` })) {
      await send(dana, `Draw ${name}`);
      (await model.next(name)).end(`Hostile ${name}\n\n${text}`);
      await dana.locator(".conclave-post .unformatted", { hasText: `Hostile ${name}` }).waitFor();
      await dana.getByRole("log").press("End");
    }
  });

  test("a newer proposal card replaces the old one, and clicking Yes places the order", async () => {
    const old = await propose("a *big* pizza");
    const latest = await propose("a salad");
    await old.getByText("Replaced by a newer question").waitFor();
    assert.equal(await old.getByRole("button").count(), 0);
    await latest.getByRole("button", { name: "Yes" }).click();
    await waitForCertified(dana, "Done: Order a salad");
  });

  test("the guide's refund example yields a receipt that a new device can save and others can verify", async () => {
    await send(dana, "My money back, please");
    (await model.next("money back")).callTool("propose_refund", { purchase: "A-1001", euros: 20 }).end();
    await dana.locator(".proposal button:enabled", { hasText: "Yes" }).click();
    await waitForCertified(dana, "Done: Refund €20.00");
    assert.equal(await dana.locator(".outcome").last().getByRole("link", { name: "Save receipt" }).count(), 1);
    await assertAccessibleInBothThemes(dana);

    const phone = await app.signIn(await app.newDevice(PHONE));
    const order = phone
      .getByRole("region", { name: "Your orders" })
      .getByRole("listitem")
      .filter({ hasText: "Refund" });
    const [download] = await Promise.all([phone.waitForEvent("download"), order.getByRole("link").click()]);
    const file = user.file(download.suggestedFilename());
    await download.saveAs(file);
    await phone.context().close();

    const report = await app.check(await app.newDevice(PHONE), [file]);
    assert.equal(await report.getByTestId("verdict").getAttribute("data-verdict"), "open-ended");
    assert.match(await report.getByTestId("verdict").innerText(), /signed by assistant and dana@example\.org/);
    const { y, height } = await report.getByText("Refund €20.00 for purchase A-1001").first().boundingBox();
    assert.ok(y + height <= PHONE.viewport.height, `the terms end at ${y + height} px`);
    await report.context().close();
  });

  test("clicking New chat clears the model's context, and the full export still verifies", async () => {
    await press(dana, "New chat");
    await waitForCertified(dana, "This is a new chat");
    await send(dana, "Who am I?");
    const call = await model.next("Who am I?");
    assert.deepEqual(call.prompt, ["user: Who am I?"]);
    call.end("No idea");
    await waitForCertified(dana, "No idea");
    const file = user.file("history.jsonl");
    await exportTo(dana, file);
    const report = await app.check(await app.newDevice(), [file]);
    assert.equal(await report.getByTestId("verdict").getAttribute("data-verdict"), "verified");
    assert.deepEqual(app.errors, []);
  });

  test("a proposal card expires after a day and no longer shows buttons", async () => {
    await dana.clock.install();
    const card = await propose("a cake");
    await dana.clock.fastForward(DAY_MS + 60_000);
    await card.getByText("Expired").waitFor();
    assert.equal(await card.getByRole("button").count(), 0);
  });

  test("`npm test` passes in the generated app, including the type check", async () => {
    await stop();
    // Remove this file because it imports Cloudflare's Vite plugin, which the checkout does not have.
    // quick_start.test.mjs checks the same file.
    fs.rmSync(user.file("vite.config.ts"));
    assert.match(await waitForExit(user.shell("npm test")), /pass 1$/m);
  });
});
