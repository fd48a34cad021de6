// Regenerates the README's screenshots of the demo, in light and dark mode. Run `cargo xtask build` first.

import fs from "node:fs";
import { AgentWindow, launch } from "../../tests/support/browser.mjs";
import { Deployment } from "../../tests/support/deployment.mjs";

/**
 * The browser window's settings. It is as wide as a phone, so that the screenshots' text appears at its natural size on
 * phones, and uses a 2x scale factor for high-density screens.
 */
const WINDOW = { viewport: { width: 360, height: 1400 }, deviceScaleFactor: 2, locale: "en-GB" };
const MARGIN = 11;

/**
 * The height of both screenshots, so that they line up side by side. Choose a value that does not crop either one in
 * the middle of a line of text.
 */
const HEIGHT = 680;

/**
 * Saves light and dark screenshots of a full-width strip of the page, starting at `element`. Uses the Chrome DevTools
 * Protocol, because Playwright cannot write WebP.
 */
async function takeScreenshot(name, element, margin = MARGIN) {
  const page = element.page();
  await page.mouse.move(0, 0);
  await page.evaluate(() => (document.activeElement.blur(), scrollTo(0, 0)));
  const box = await element.boundingBox();
  const clip = {
    x: 0,
    y: box.y - margin,
    width: WINDOW.viewport.width,
    height: HEIGHT,
    scale: WINDOW.deviceScaleFactor,
  };
  const session = await page.context().newCDPSession(page);
  for (const [colorScheme, file] of Object.entries({ dark: `${name}-dark.webp`, light: `${name}.webp` })) {
    await page.emulateMedia({ colorScheme });
    const { data } = await session.send("Page.captureScreenshot", { format: "webp", quality: 85, clip });
    fs.writeFileSync(new URL(`../../${file}`, import.meta.url), data, "base64");
  }
}

const CHAT = [
  ["ben", "The bike is yours for 120, with the lights."],
  ["ann", "Would you take 100?"],
  ["ben", "All right. I’ll bring it on Friday."],
  ["ann", "Deal."],
];

async function screenshotChat(browser) {
  const deployment = await Deployment.start({ shards: 1 });
  try {
    const open = async (name) =>
      AgentWindow.open(await browser.newContext({ ...WINDOW, reducedMotion: "reduce" }), deployment.url, name);
    const members = { ann: await open("ann"), ben: await open("ben") };
    const { page } = members.ann;
    await members.ben.talkTo("ann");
    await members.ann.talkTo("ben");
    for (const [at, [author, text]] of CHAT.entries()) {
      await members[author].say(text);
      for (const member of Object.values(members)) await member.holds(CHAT.slice(0, at + 1).map(([, said]) => said));
    }
    await page.getByTestId("show-signatures").check();
    await page.setViewportSize({ ...WINDOW.viewport, height: HEIGHT });
    await takeScreenshot("docs/room", page.locator(".conclave-chat"), 0);

    await page.getByRole("button", { name: "Export" }).click();
    const fingerprint = await page.locator(".conclave-export code").textContent();
    const [report] = await Promise.all([page.context().waitForEvent("page"), page.getByText("Check it").click()]);
    await report.getByTestId("key").fill(fingerprint);
    await report.keyboard.press("Enter");
    await report.locator('[data-testid="verdict"][data-verdict="verified"]').waitFor();
    await takeScreenshot("docs/report", report.locator(".report-outcome"));
  } finally {
    await deployment.stop();
  }
}

const browser = await launch();
await screenshotChat(browser).finally(() => browser.close());
