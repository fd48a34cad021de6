// The demo's approval, over a slow link.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { assertAccessible } from "../support/accessibility.mjs";
import { watch } from "../support/browser.mjs";
import { Relay } from "../support/relay.mjs";
import { inBrowser } from "../support/suite.mjs";

describe("the demo's approval", () => {
  const suite = inBrowser({ shards: 1 });

  async function start(context, options) {
    const link = await Relay.start(suite.deployment.url);
    context.after(() => link.stop());
    link.tripMs = 50;
    const page = await (await suite.browser.newContext(options)).newPage();
    const faults = watch(page, "the approval");
    await page.goto(`${link.url}/demo/`);
    await page.getByRole("link", { name: /try an approval/ }).click();
    await page.getByTestId("try-approval").click();
    return { page, faults };
  }

  const cardOf = (page, name) => page.getByRole("group", { name, exact: true });
  const buttonOf = (page, member, name) => cardOf(page, member).getByRole("button", { name, disabled: false });
  const status = (page, text) => page.getByTestId("call-status").filter({ hasText: text }).waitFor();
  const verdict = (page, name) => page.locator(`[data-verdict="${name}"]`).textContent();

  test("by keyboard, two of three approve, and the checker refuses the receipt while it is changed", async (context) => {
    const { page, faults } = await start(context, { viewport: { width: 1400, height: 900 }, colorScheme: "dark" });
    await buttonOf(page, "Ann", "Approve").press("Enter");
    await status(page, "1 of 2 approvals");
    assert.match(await page.getByTestId("progress-Ann").textContent(), /has approved/);
    await buttonOf(page, "Cem", "Approve").press("Enter");
    assert.match(await verdict(page, "verified"), /ann-demo.* and .*cem-demo.* approved/);
    assert.match(await page.getByTestId("result").textContent(), /"approved".*400/s);

    // The focus has stayed on the last card, so the receipt is a few keys away.
    await buttonOf(page, "Cem", "Save the receipt").waitFor();
    for (const key of ["Tab", "Tab", "Tab", "Enter"]) await page.keyboard.press(key);
    assert.match(await verdict(page, "failed"), /This file was changed/);
    assert.deepEqual(await page.getByTestId("statements").locator("del, ins").allTextContents(), ["400", "4000"]);
    await assertAccessible(page);
    await page.keyboard.press("Enter");
    await verdict(page, "verified");
    assert.deepEqual(faults, []);
  });

  test("on a phone, the shop withdraws, Ben lowers the next amount, and the verify page agrees", async (context) => {
    const { page } = await start(context, { viewport: { width: 360, height: 740 } });
    await page.getByTestId("withdraw").click();
    assert.match(await verdict(page, "unapproved"), /withdrew/);

    await page.getByTestId("ask-one").click();
    await buttonOf(page, "Ben", "Change").click();
    await cardOf(page, "Ben").getByRole("textbox").fill("50");
    await buttonOf(page, "Ben", "Approve with changes").waitFor();
    await assertAccessible(page);
    await buttonOf(page, "Ben", "Approve with changes").click();
    await verdict(page, "verified");
    assert.match(await page.getByTestId("result").textContent(), /"edited".*euros: 50 /s);

    const [check] = await Promise.all([
      page.context().waitForEvent("page"),
      page.getByRole("link", { name: "Open it in the verify page" }).click(),
    ]);
    await verdict(check, "intact");
    await check.getByTestId("key").fill(await page.getByTestId("fingerprint").textContent());
    await check.keyboard.press("Enter");
    assert.match(await verdict(check, "verified"), /from 400 to 50/);
  });
});
