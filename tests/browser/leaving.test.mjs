// Tests the prompt that warns the user before leaving a page. Leaving between a post's proposal and its author's
// signature would stall the conversation (decision 0060).

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { CALLS_OVER_HTTP } from "../support/deployment.mjs";
import { programOpener } from "../support/programs.mjs";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";
import { until } from "../support/until.mjs";

/**
 * Tries to reload the page, and returns whether the browser asked for confirmation. If it did, the reload is cancelled.
 */
async function asksBeforeLeaving(page) {
  // Browsers show the confirmation prompt only if the user has interacted with the page.
  await page.mouse.click(1, 1);
  const asked = new Promise((resolve) => {
    page.once("dialog", (dialog) => resolve(dialog.dismiss().then(() => true)));
    page.once("load", () => resolve(false));
  });
  await page.evaluate(() => void setTimeout(() => location.reload()));
  return asked;
}

describe("leaving a page", () => {
  const suite = inBrowser({ shards: 1, variables: CALLS_OVER_HTTP });
  const { tabs, open, send } = tabHelpers(suite);
  const program = programOpener(suite);

  test("the browser prompts before leaving until the author's signature on a post is published", async () => {
    const group = "group:ann,ben,cem,dan";
    const others = await Promise.all(["ann", "ben", "dan"].map(program));
    const [owner] = await tabs(1, "cem", { worker: false });
    await send(owner, group, "first");
    await Promise.all(others.map((other) => other.close()));
    await owner.evaluate(() => window.endpoint.settled({ quietMs: 0 }));

    // Open a second tab, which does not run the engine. Do not use `tabs`: it opens an image URL, and Chromium never
    // shows the confirmation prompt for an image.
    const page = await owner.context().newPage();
    await page.goto(`${suite.deployment.url}/client/index.js`);
    assert.equal(await open(page, "cem", { worker: false }), undefined);
    const publishes = [];
    await owner.route("**/Publish", (route) => publishes.push(route));
    await page.evaluate(async (to) => {
      const { conversation } = await import("/client/app.js");
      window.view = conversation(window.endpoint, to);
      await window.view.send("second");
      await window.view.send("queued");
    }, group);
    const second = () =>
      page.evaluate(async () => {
        const { isSigning, signedBy } = (await window.view.load()).rows[1].progress;
        return { isSigning, isSigned: signedBy.includes("agent:cem") };
      });

    const proposal = await until("the proposal to be sent", () => publishes[0]);
    assert.equal(await asksBeforeLeaving(page), true);

    await proposal.continue();
    await until("the author to sign", async () => (await second()).isSigned);
    assert.equal((await second()).isSigning, true);
    assert.equal(await asksBeforeLeaving(page), true);

    await owner.route("**/Publish", (route) => route.continue());
    for (const route of publishes.slice(1)) await route.continue();
    await until("the signature to be published", async () => !(await second()).isSigning);
    // The next post in the queue could wait for days, so it must not trigger the prompt.
    assert.equal(await asksBeforeLeaving(page), false);
  });

  test("close() publishes a post that has only just been stored", async () => {
    const reader = await program("eve");
    const [page] = await tabs(1, "fay");
    await send(page, reader.address, "first");
    await page.evaluate(async (to) => {
      await window.endpoint.send(to, "goodbye", { until: "stored" });
      await window.endpoint.close();
    }, reader.address);
    // The reader can store the post only with its author's signature, which takes two round trips to publish.
    const isSigned = ({ stage }) => stage === "stored";
    await until(
      "the author's signature",
      async () => reader.state.posts.some(isSigned) || (await reader.history("agent:fay")).entries.length === 2,
    );
  });
});
