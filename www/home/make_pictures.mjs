// Takes approval.webp and receipt.webp in apps/approvals/docs again, in light and in dark, from a new app of `conclave init`:
//
//   cargo xtask release --for-tests && node www/home/make_pictures.mjs

import assert from "node:assert/strict";
import fs from "node:fs";
import { ApprovalApp } from "../../tests/support/approval_app.mjs";
import { launch } from "../../tests/support/browser.mjs";
import { serving, UserMachine } from "../../tests/support/release.mjs";

/** A phone's width, so that a phone shows the pictures' text at its own size. Twice the pixels, for sharp screens. */
const WINDOW = { viewport: { width: 360, height: 1400 }, deviceScaleFactor: 2, locale: "en-GB" };
const MARGIN = 11;

/** Both pictures have this height, so that they line up. Choose it so that neither ends inside a line of text. */
const HEIGHT = 648;

/** Writes the band of the page that begins with `element`. Playwright itself cannot write WebP. */
async function takePicture(name, element) {
  const page = element.page();
  await page.mouse.move(0, 0);
  await page.evaluate(() => (document.activeElement.blur(), scrollTo(0, 0)));
  const box = await element.boundingBox();
  const clip = {
    x: 0,
    y: box.y - MARGIN,
    width: WINDOW.viewport.width,
    height: HEIGHT,
    scale: WINDOW.deviceScaleFactor,
  };
  const session = await page.context().newCDPSession(page);
  for (const [colorScheme, file] of Object.entries({ dark: `${name}-dark.webp`, light: `${name}.webp` })) {
    await page.emulateMedia({ colorScheme });
    const { data } = await session.send("Page.captureScreenshot", { format: "webp", quality: 85, clip });
    fs.writeFileSync(new URL(`../../apps/approvals/docs/${file}`, import.meta.url), data, "base64");
  }
}

const browser = await launch();
const machine = new UserMachine();
try {
  await machine.initStarter();
  const app = new ApprovalApp(
    browser,
    await serving(machine.shell("npx wrangler dev --ip 127.0.0.1 --port 0 --inspector-port 0")),
  );
  const page = await app.signIn(await app.newDevice(WINDOW));
  await app.ask(page.context());
  await page.getByRole("button", { name: "Approve" }).click({ trial: true });
  await takePicture("approval", page.getByRole("button", { name: "Start a purchase" }));
  await app.approve(page);
  await app.showsApproved(page);
  const report = await app.check(await app.newDevice(WINDOW), await app.saveEvidence(page, machine.folder));
  assert.equal(await report.getByTestId("verdict").getAttribute("data-verdict"), "verified");
  await takePicture("receipt", report.getByTestId("verdict"));
} finally {
  await browser.close();
  await machine.stop();
}
