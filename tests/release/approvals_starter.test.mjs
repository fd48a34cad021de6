// Tests the app of `conclave init --template approvals` under `wrangler dev`, in Chromium, behind a slow link. Each test continues where the
// one before ended. quick_start.test.mjs follows this app's quick start, because that needs installed packages.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, before, describe, test } from "node:test";
import { assertAccessibleInBothThemes } from "../support/accessibility.mjs";
import { ApprovalApp, USER, approveAfterLosingData } from "../support/approval_app.mjs";
import { launch } from "../support/browser.mjs";
import { send, showsCertified } from "../support/chat_page.mjs";
import { NotifiedDevice } from "../support/notified_device.mjs";
import { PushReceiver } from "../support/push.mjs";
import { request } from "../support/raw.mjs";
import { Relay } from "../support/relay.mjs";
import { UserMachine, limits, serving } from "../support/release.mjs";
import { SOON_MS, until } from "../support/until.mjs";

const WRANGLER_DEV = "npx wrangler dev --ip 127.0.0.1 --port 0 --inspector-port 0";
const COOKIE = { cookie: `stand-in-user=${USER}` };

const press = (page, name) => page.getByRole("button", { name }).click();
const reject = (page) => press(page, "Reject").then(() => press(page, "Send rejection"));
const shows = (page, status) => page.getByRole("status").filter({ hasText: status }).first().waitFor();
const newest = (page) => page.getByRole("region", { name: "History" }).getByRole("article").first();

describe("the starter for approvals", () => {
  const user = new UserMachine();
  const links = [];
  let browser, origin, app, story, pushService;

  /** The running app, behind a new link. */
  async function appBehindLink(tripMs = 50) {
    const link = Object.assign(await Relay.start(origin), { tripMs });
    links.push(link);
    return Object.assign(new ApprovalApp(browser, link.url), { link });
  }

  before(async () => {
    await user.initStarter("approvals");
    pushService = await PushReceiver.start();
    origin = await serving(user.shell(`${WRANGLER_DEV} --var CONCLAVE_PUSH_LOCAL_ORIGINS:${pushService.origin}`));
    browser = await launch();
    app = await appBehindLink();
  });
  after(async () => {
    await Promise.all([browser?.close(), pushService?.stop()]);
    for (const link of links) link.stop();
    await user.stop();
  });

  test("a person who has cleared the site's data approves, a second device shows it, and an outsider checks it", async () => {
    story = await approveAfterLosingData(app, user.folder);
    for (const page of [story.laptop, story.phone]) await assertAccessibleInBothThemes(page);
    assert.deepEqual(app.errors, []);
  });

  test("the person retires the device that was lost, and rejects the next request on the phone", async () => {
    const { laptop, phone } = story;
    const devices = laptop.getByRole("region", { name: "Your devices" }).getByRole("listitem");
    await devices.nth(2).waitFor();
    laptop.once("dialog", (dialog) => dialog.accept());
    await press(devices.first(), "Retire");
    await devices.first().getByText("Retired").waitFor();

    await press(laptop, "Start a purchase");
    await reject(phone);
    await shows(laptop, "Rejected");
  });

  test("the person lowers the quantity, and the shop orders only that", async () => {
    const { phone } = story;
    await press(phone, "Start a purchase");
    await press(phone, "Change quantity");
    await phone.getByRole("textbox", { name: "quantity" }).fill("4");
    await phone.getByRole("alert").filter({ hasText: "maximum" }).waitFor();
    await phone.getByRole("textbox", { name: "quantity" }).fill("2");
    await press(phone, "Approve");
    await shows(phone, "Approved with changes");
    await newest(phone).locator("summary").click();
    assert.match(await newest(phone).innerText(), /Old\s+3\s+New\s+2/);
    await phone.getByRole("log").getByText("2 for 820 EUR").waitFor();
  });

  test("an order that is repeated after a lost answer is asked once, and only its user can cancel it", async () => {
    const { laptop, phone } = story;
    const orders = [];
    laptop.on("request", (call) => call.url().includes("/api/orders") && orders.push(call.url()));
    await laptop.route(/api\/orders/, (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await press(laptop, "Start a purchase");
    await laptop.getByRole("alert").waitFor();
    await Promise.all([laptop.waitForResponse(/api\/orders/), press(laptop, "Start a purchase")]);
    assert.deepEqual(orders, [orders[0], orders[0]]);

    const headers = { cookie: "stand-in-user=erin@example.org" };
    assert.equal((await fetch(orders[0], { method: "DELETE", headers })).status, 404);
    await press(laptop, "Cancel the order");
    await shows(phone, "Withdrawn");
    await phone.getByText("Nothing to approve").waitFor();
  });

  test("a program asks over HTTP with the secret that init has made, and the person approves on the page", async () => {
    const { phone } = story;
    const [, secret] = /^APPROVALS_SECRET=(whsec_.{44})$/m.exec(user.read(".dev.vars"));
    const body = JSON.stringify({ to: `user:${USER}`, key: "refund/7", text: "Refund 80 EUR?" });
    const ask = (headers) =>
      fetch(`${origin}/conclave/approvals?wait=50`, {
        method: "POST",
        headers: { "content-type": "application/json", ...headers },
        body,
      });
    assert.equal((await ask(COOKIE)).status, 401);
    const [answer] = await Promise.all([ask({ authorization: `Bearer ${secret}` }), press(phone, "Approve")]);
    assert.equal((await answer.json()).status, "approved");
    await story.laptop.getByText("Nothing to approve").waitFor();
  });

  test("a tab warns before it closes with a decision that has not left", async () => {
    const { laptop } = story;
    await press(laptop, "Start a purchase");
    await laptop.getByRole("button", { name: "Reject" }).click({ trial: true });
    const release = app.link.hold();
    try {
      await reject(laptop);
      await shows(laptop, "Sending");
      const [dialog] = await Promise.all([laptop.waitForEvent("dialog"), laptop.close({ runBeforeUnload: true })]);
      assert.equal(dialog.type(), "beforeunload");
      await dialog.dismiss();
    } finally {
      release();
    }
    await laptop.getByText("Nothing to approve").waitFor();
  });

  // A busy machine may need more than 100 ms to sign. So the tab closes at the first fact: its link has got a whole call that publishes.
  test("on a link of 100 ms, a tab that closes as soon as its decision leaves has approved, with a whole receipt", async (t) => {
    // Only a device that was sent the request gets its outcome.
    const other = await app.signIn(await app.newDevice(), "hasty@example.org");
    const slow = await appBehindLink(100);
    const tab = await slow.signIn(await slow.newDevice(), "hasty@example.org");
    await slow.ask(tab.context());
    // Once a later post is certified, the tab has nothing else to publish.
    await send(tab, "One moment");
    await showsCertified(tab, "all I can buy");
    await tab.getByRole("button", { name: "Approve" }).click({ trial: true });
    await slow.link.idle();

    await tab.evaluate(() => addEventListener("click", () => console.log(Date.now())));
    const [click] = await Promise.all([tab.waitForEvent("console"), slow.approve(tab)]);
    const clickMs = Number(click.text()) - (Date.now() - performance.now());
    const isDecision = ({ call, atMs, missingBytes }) => /Publish/.test(call) && atMs > clickMs && missingBytes === 0;
    const { atMs } = await until("the decision to leave", () => slow.link.events.find(isDecision), SOON_MS, 1);
    await tab.context().close();
    t.diagnostic(`the decision left ${Math.round(atMs - clickMs)} ms after the click`);

    await app.showsApproved(other);
    const files = await app.saveEvidence(other, user.file("closed-tab"));
    assert.match(await user.run(0, "verify", ...files, "--key", await app.serverKey()), /hasty@example.org approved/);
    await other.context().close();
  });

  test("a new browser shows an approval that had ended before it, with its receipt and its file", async () => {
    const page = await app.signIn(await app.newDevice(), "hasty@example.org");
    await app.showsApproved(page);
    const files = await app.saveEvidence(page, user.file("new-browser"));
    assert.match(await user.run(0, "verify", ...files, "--key", await app.serverKey()), /hasty@example.org approved/);
    await page.context().close();
  });

  test("each browser has its own chat with the shop, and both show one safety number", async () => {
    const first = await app.signIn(await app.newDevice(), "mover@example.org");
    await app.ask(first.context());
    await send(first, "Remember this");
    await showsCertified(first, "all I can buy");

    const second = await app.signIn(await app.newDevice(), "mover@example.org");
    await send(second, "And this");
    await showsCertified(second, "all I can buy");
    assert.equal(await second.getByText("Remember this").count(), 0);
    await first.reload();
    await showsCertified(first, "Remember this");
    assert.equal(await first.getByText("And this").count(), 0);
    await first.getByText(await second.getByText(/Safety number: \d/).innerText()).waitFor();
    for (const page of [first, second]) await page.context().close();
  });

  test("with no tab open, a notification shows the question alone, and goes when the request is withdrawn", async (t) => {
    const device = await NotifiedDevice.launch(user.file("profile"), app.origin, pushService);
    const { context } = device;
    t.after(() => context.close());
    const person = new ApprovalApp(browser, app.origin);
    const page = await person.signIn(context, "away@example.org");
    await press(page, "Notify me");
    await page.getByRole("button", { name: "Stop notifying me" }).waitFor();
    // A device is notified only in a conversation that it knows.
    await person.ask(context);
    await reject(page);
    await page.getByText("I have ordered nothing").waitFor();
    await device.goAway(page);

    const isQuestion = ({ text }) => text === "shop: Buy up to 3 office chairs for 410 EUR each?";
    await context.request.post("/api/orders?id=while-away");
    await device.pushUntil("the question", (shown) => shown.some(isQuestion));
    await context.request.delete("/api/orders?id=while-away");
    await device.pushUntil("the question to go", (shown) => !shown.some(isQuestion));
  });

  test("a user gets 10 orders a minute, and Cloudflare's limits are counted", async () => {
    const order = async (user) =>
      (await request(app.origin, "/api/orders?id=eager", { headers: { cookie: `stand-in-user=${user}` } })).status;
    let accepted = 0;
    // A new minute may begin on the way.
    while (accepted <= 20 && (await order("eager@example.org")) === 202) accepted += 1;
    assert.ok(accepted >= 10 && accepted <= 20, `${accepted} orders`);
    assert.ok((await limits.take()).rowsWritten > 0, "the probe runs under wrangler");
  });

  test("the built page runs no injected script, and another site cannot start an order", async () => {
    await assert.rejects(story.phone.addScriptTag({ content: "window.injected = true" }), /Content Security Policy/);
    const headers = { ...COOKIE, origin: "https://elsewhere.example" };
    assert.equal((await request(app.origin, "/api/orders", { headers })).status, 403);
  });

  test("the command checks the receipt, and notices a changed price", async () => {
    await user.run(0, "verify", ...story.files, "--key", await app.serverKey());
    const [receipt] = story.files;
    fs.writeFileSync(receipt, fs.readFileSync(receipt, "utf8").replaceAll("410 EUR", "419 EUR"));
    await user.run(1, "verify", ...story.files);
  });
});
