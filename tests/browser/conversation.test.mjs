// Tests logged-in users who exchange posts through the conversation view, each in a separate browser profile. A third
// party then verifies their export on the site.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { DELAYED_LINK } from "../support/deployment.mjs";
import { Relay } from "../support/relay.mjs";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";
import { until } from "../support/until.mjs";
import { loginToken, WITH_USERS } from "../support/users.mjs";

const CONTRACT = "The seller delivers in May.";

describe("the conversation view", () => {
  const suite = inBrowser({ ...DELAYED_LINK, shards: 1, variables: { ...WITH_USERS, CONCLAVE_FILES_ENABLED: "true" } });
  const { tab, open } = tabHelpers(suite);

  async function logIn(page, user) {
    assert.equal(await open(page, undefined, { url: "/", credential: await loginToken(user) }), undefined);
    return page;
  }

  const visit = async (user) => logIn(await tab(await suite.browser.newContext()), user);

  async function tabAt(context, { url }, user) {
    const page = await tab(context);
    await page.goto(`${url}/favicon.svg`);
    return logIn(page, user);
  }

  const addressWith = (page, members) =>
    page.evaluate(async (given) => (await import("/client/app.js")).addressWith(window.endpoint, given), members);

  /**
   * Opens a view of the conversation at `address` in `page`. Only the subscription updates `window.lines`, so a missed
   * notification fails the test.
   */
  const show = (page, address) =>
    page.evaluate(async (given) => {
      window.view = (await import("/client/app.js")).conversation(window.endpoint, given);
      window.view.subscribe(
        ({ rows }) => (window.lines = rows.map((row) => `${row.from}: ${row.text} (${row.status})`)),
      );
    }, address);

  const send = (page, text) => page.evaluate(async (given) => void (await window.view.send(given)), text);

  async function allShow(pages, lines) {
    for (const page of pages)
      await until(lines.join(), async () => (await page.evaluate(() => window.lines.join())) === lines.join());
  }

  /**
   * Uploads a member's export to the `/verify/` page in another profile, waits for the verdict `verified`, and returns
   * the report's text.
   */
  async function greenReport(member, ...attachments) {
    const { text, fingerprint } = await member.evaluate(async () => ({
      text: await (await window.view.export()).text(),
      fingerprint: await (await import("/client/verify.js")).fingerprintOf(await window.endpoint.registryKey()),
    }));
    const outsider = await suite.browser.newPage();
    await outsider.goto(`${suite.deployment.url}/verify/`);
    const files = [["deal.jsonl", text], ...attachments];
    await outsider
      .getByTestId("file")
      .setInputFiles(files.map(([name, bytes]) => ({ name, mimeType: "text/plain", buffer: Buffer.from(bytes) })));
    await outsider.getByTestId("key").fill(fingerprint);
    await outsider.keyboard.press("Enter");
    await outsider.locator('[data-verdict="verified"]').waitFor();
    return outsider.locator("main").innerText();
  }

  test("three users exchange posts and a file across a reload, and a third party verifies the export", async () => {
    const all = await Promise.all(["ann", "ben", "cem"].map(visit));
    const [ann, ben, cem] = all;
    const address = await addressWith(ann, ["user:ben", "user:cem"]);
    for (const page of all) await show(page, address);
    await ann.evaluate(async (bytes) => {
      await window.view.send("Will you sell?", { files: [new File([bytes], "contract.txt", { type: "text/plain" })] });
    }, CONTRACT);
    const lines = ["user:ann: Will you sell? (certified)"];
    await allShow(all, lines);

    await ben.reload();
    await show(await logIn(ben, "ben"), address);
    await allShow([ben], lines);
    const download = async () => (await window.endpoint.download(window.view.get().rows[0].files[0])).text();
    assert.equal(await ben.evaluate(download), CONTRACT);
    for (const [page, user] of [
      [ben, "ben"],
      [cem, "cem"],
    ]) {
      await send(page, `${user} agrees`);
      lines.push(`user:${user}: ${user} agrees (certified)`);
      await allShow(all, lines);
    }
    assert.match(await greenReport(cem, ["contract.txt", CONTRACT]), /Will you sell\?.*ben agrees.*cem agrees/s);
  });

  test("a two-user export verifies when it includes a post written offline in a second tab", async (t) => {
    const link = await Relay.start(suite.deployment.url);
    t.after(() => link.stop());
    const profile = await suite.browser.newContext();
    const dana = await visit("dana");
    const erin = await tabAt(profile, link, "erin");
    const second = await tabAt(profile, link, "erin");
    const all = [dana, erin, second];
    const address = await addressWith(dana, ["user:erin"]);
    for (const page of all) await show(page, address);
    await send(dana, "Deal?");
    const question = "user:dana: Deal? (certified)";
    await allShow(all, [question]);

    const release = link.hold();
    await send(second, "Deal.");
    await allShow([erin, second], [question, "user:erin: Deal. (waiting)"]);
    release();
    await allShow(all, [question, "user:erin: Deal. (certified)"]);
    assert.match(await greenReport(dana), /two devices/);
  });

  test("a key press in an already visible page makes its device the user's most recently used one", async () => {
    const laptop = await tab(await suite.browser.newContext());
    const credential = await loginToken("fay");
    // Run without a worker, so that overriding the page's clock also affects the engine.
    assert.equal(await open(laptop, undefined, { url: "/", credential, worker: false }), undefined);
    const isLastUsed = () =>
      laptop.evaluate(async () => {
        const { address, user } = window.endpoint;
        const { userRegistry } = window.endpoint[Symbol.for("conclave.internals")]();
        return (await userRegistry.lookUp(user)).devices[0].agent === address;
      });
    await (await visit("fay")).close();
    await until("the phone", async () => !(await isLastUsed()));
    await laptop.evaluate(() => {
      const { now } = Date;
      Date.now = () => now() + 60_000;
    });
    await laptop.keyboard.press("a");
    await until("the laptop", isLastUsed);
  });
});
