// The demo's approval, over a slow link.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { assertAccessible } from "../support/accessibility.mjs";
import { Relay } from "../support/relay.mjs";
import { inBrowser } from "../support/suite.mjs";

describe("the demo's approval", () => {
  const suite = inBrowser({ shards: 1 });

  test("a visitor lowers the amount and checks the receipt, and the shop withdraws its next request", async (context) => {
    const link = await Relay.start(suite.deployment.url);
    context.after(() => link.stop());
    link.tripMs = 50;
    const profile = await suite.browser.newContext({ viewport: { width: 360, height: 740 } });
    const page = await profile.newPage();
    const status = (text) => page.getByTestId("approval-status").filter({ hasText: text }).waitFor();
    await page.goto(`${link.url}/demo/`);
    await page.getByRole("link", { name: /try an approval/ }).click();
    await page.getByTestId("try-approval").click();
    assert.equal(await page.getByRole("definition").innerText(), "80");
    await page.getByTestId("approve").click({ trial: true });
    await assertAccessible(page);
    await page.getByTestId("approve-less").click();
    await status("You have approved only 50 euros.");

    const [check] = await Promise.all([
      profile.waitForEvent("page"),
      page.getByRole("link", { name: "Check the receipt" }).click(),
    ]);
    await check.locator('[data-verdict="intact"]').waitFor();
    await check.getByTestId("key").fill(await page.getByTestId("fingerprint").textContent());
    await check.keyboard.press("Enter");
    assert.match(await check.locator('[data-verdict="verified"]').textContent(), /80.*50/s);

    await page.getByTestId("ask-again").click();
    await page.getByTestId("withdraw").click();
    await status("The shop has withdrawn it.");
  });
});
