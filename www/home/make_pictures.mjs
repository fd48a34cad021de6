// Takes the pictures of the README and the guides again, in light and in dark. Those of a chat come from the demo, and those of an
// approval from a new app of `conclave init`:
//
//   cargo xtask build && node www/home/make_pictures.mjs chat
//   cargo xtask release --for-tests && node www/home/make_pictures.mjs approval

import assert from "node:assert/strict";
import fs from "node:fs";
import { ApprovalApp } from "../../tests/support/approval_app.mjs";
import { AgentWindow, launch } from "../../tests/support/browser.mjs";
import { Deployment } from "../../tests/support/deployment.mjs";
import { serving, UserMachine } from "../../tests/support/release.mjs";

/** A phone's width, so that a phone shows the pictures' text at its own size. Twice the pixels, for sharp screens. */
const WINDOW = { viewport: { width: 360, height: 1400 }, deviceScaleFactor: 2, locale: "en-GB" };
const MARGIN = 11;

/** Two pictures that stand side by side have this height, so that they line up. Choose it so that neither ends inside a line of text. */
const HEIGHT = 648;

/** Writes the band of the page that begins with `element`. Playwright itself cannot write WebP. */
async function takePicture(name, element, margin = MARGIN) {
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

async function takeChat(browser) {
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
    await takePicture("docs/room", page.locator(".conclave-chat"), 0);

    await page.getByRole("button", { name: "Export" }).click();
    const fingerprint = await page.locator(".conclave-export code").textContent();
    const [report] = await Promise.all([page.context().waitForEvent("page"), page.getByText("Check it").click()]);
    await report.getByTestId("key").fill(fingerprint);
    await report.keyboard.press("Enter");
    await report.locator('[data-testid="verdict"][data-verdict="verified"]').waitFor();
    await takePicture("docs/report", report.getByTestId("verdict"));
  } finally {
    await deployment.stop();
  }
}

async function takeApproval(browser) {
  const machine = new UserMachine();
  try {
    await machine.initStarter("approvals");
    const app = new ApprovalApp(
      browser,
      await serving(machine.shell("npx wrangler dev --ip 127.0.0.1 --port 0 --inspector-port 0")),
    );
    const page = await app.signIn(await app.newDevice(WINDOW));
    await app.ask(page.context());
    await page.getByRole("button", { name: "Approve" }).click({ trial: true });
    await takePicture("apps/approvals/docs/approval", page.getByRole("button", { name: "Start a purchase" }));
    await app.approve(page);
    await app.showsApproved(page);
    const report = await app.check(await app.newDevice(WINDOW), await app.saveEvidence(page, machine.folder));
    assert.equal(await report.getByTestId("verdict").getAttribute("data-verdict"), "verified");
    await takePicture("apps/approvals/docs/receipt", report.getByTestId("verdict"));
  } finally {
    await machine.stop();
  }
}

const take = { chat: takeChat, approval: takeApproval }[process.argv[2]];
assert.ok(take, "say which pictures to take: chat or approval");
const browser = await launch();
await take(browser).finally(() => browser.close());
