// Runs examples/deal-room on the packed release, in Chromium. The first tests follow an agreement until its witnesses
// and devices are long gone. The others take a second deal through a dispute, and check what support sees.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { checkExport, fileWarnings } from "../../target/client-package/dist/verify.js";
import { launch, collectErrors } from "../support/browser.mjs";
import { send } from "../support/chat_page.mjs";
import { root, tool } from "../support/project.mjs";
import { waitForExit, UserMachine } from "../support/release.mjs";
import { StarterApp } from "../support/starter_app.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const DAY_MS = 86_400_000;
const ANN = "ann@example.org";
const BEN = "ben+bike@example.org";
const SUPPORT = "support@example.org";
const TERMS = { name: "terms.pdf", mimeType: "application/pdf", buffer: Buffer.from("%PDF-1.4 A blue bike, 400 EUR") };

/**
 * Code that exposes the client library on `window`, so that a test can act as a dishonest user with the browser's
 * console. `isLastUsed` reports whether the Registry lists this device as its user's most recently used, and
 * `hasSigned` whether this device has published its signature on the latest post.
 */
const CONSOLE = `
  import { Endpoint, withContext } from "@conclave/client";
  import { conversation, deviceOf, listDevices, retireDevice } from "@conclave/client/app";
  const opening = (action) => async () => {
    const endpoint = await Endpoint.open({ url: "/conclave" });
    return action(endpoint).finally(() => endpoint.close());
  };
  Object.assign(window, {
    Endpoint,
    withContext,
    isLastUsed: opening(async (endpoint) => (await deviceOf(endpoint, endpoint.address, { maxAgeMs: 0 })).isLastUsed),
    registryKey: opening(async (endpoint) => JSON.stringify(await endpoint.registryKey())),
    exportDeal: opening(async (endpoint) => (await endpoint.export((await endpoint.conversations())[0].address)).text()),
    retireOtherDevices: opening(async (endpoint) => {
      for (const { agent } of await listDevices(endpoint))
        if (agent !== endpoint.address) await retireDevice(endpoint, agent);
    }),
    hasSigned: opening(async (endpoint) => {
      const [{ address }] = await endpoint.conversations();
      const { progress } = (await conversation(endpoint, address).load()).rows.at(-1);
      return progress.signedBy.includes(endpoint.address) && !progress.isSigning;
    }),
  });`;

const eventually = (what, probe) => until(what, probe, 2 * DEFAULT_DEADLINE_MS, 250);
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
const postOf = (page, text, status) =>
  page.locator(`.conclave-post[data-status="${status}"]`, { hasText: text }).waitFor();

/** Calls the endpoint's `block` or `unblock` from a page's console. */
const setBlocked = (page, ...given) =>
  page.evaluate(async ([device, method]) => {
    const endpoint = await window.Endpoint.open({ url: "/conclave" });
    await endpoint[method](device).finally(() => endpoint.close());
  }, given);

async function say(page, text, status = "certified") {
  await send(page, text);
  await postOf(page, text, status);
}

describe("the deal room", () => {
  const machine = new UserMachine();
  const errors = [];
  let app, browser, link, ann, annsFirst, ben, support;

  before(async () => {
    machine.unpack("conclave", "@conclave/client");
    for (const name of [
      "wrangler",
      "react",
      "react-dom",
      "@types/react",
      "@types/react-dom",
      "@cloudflare/workers-types",
    ])
      machine.link(name);
    fs.cpSync(path.join(root, "examples/deal-room"), machine.folder, { recursive: true });
    for (const project of [".", "worker"]) await waitForExit(machine.spawn([tool("tsc"), "--project", project]));
    machine.write(".dev.vars", "STAND_IN_LOGIN=local");
    machine.write("src/api.ts", machine.read("src/api.ts") + CONSOLE);
    fs.copyFileSync(path.join(import.meta.dirname, "deal_room_worker.js"), machine.file("worker/test.js"));
    machine.write("wrangler.jsonc", machine.read("wrangler.jsonc").replace("worker/index.ts", "worker/test.js"));
    await waitForExit(machine.spawn([tool("vite"), "build"]));
    const { startApp } = await import(pathToFileURL(machine.file("node_modules/conclave/testing/index.mjs")));
    [app, browser] = await Promise.all([startApp({ config: machine.file("wrangler.jsonc") }), launch()]);
  });
  after(async () => {
    await browser?.close();
    await app?.stop();
    await machine.stop();
  });

  /** Signs `user` in from a fresh browser context, and returns the page. */
  async function signIn(user, url, options) {
    const page = await (await browser.newContext(options)).newPage();
    page.setDefaultTimeout(2 * DEFAULT_DEADLINE_MS);
    errors.push(collectErrors(page, user));
    page.on("dialog", (dialog) => dialog.accept());
    await page.goto(url);
    await page.getByLabel("Your email address").fill(user);
    await press(page, "Sign in");
    await page.getByRole("button", { name: "Sign out" }).waitFor();
    return page;
  }

  const dealId = () => new URL(link).searchParams.get("deal");
  const call = (user, method, target, headers) =>
    app.fetch(`/api/deals/${dealId()}${target}`, { method, headers: { cookie: `user=${user}`, ...headers } });
  const logCount = (start) => app.logs().filter((line) => line.startsWith(start)).length;
  const mailsTo = (user) => logCount(`Mail to ${user}: Your deal`);
  const readDeal = async () => (await call(SUPPORT, "POST", "/visit")).json();
  const listOf = async (user) => (await app.fetch("/api/deals", { headers: { cookie: `user=${user}` } })).json();
  const control = async (target) => assert.ok((await app.fetch(`/api/test/${target}`)).ok);
  const leave = (...pages) => Promise.all(pages.map((page) => page.goto("about:blank")));
  const recordedPosts = (page) => page.getByTestId("post");

  async function openDeal(page, title) {
    await page.getByLabel("What is it about?").fill(title);
    await page.getByLabel("The other person's email address").fill(BEN);
    await page.getByRole("button", { name: "Open the deal" }).dblclick();
    await page.waitForURL(/deal=/);
    link = page.url();
  }

  /** Reloads the support page until an entry that `selector` matches contains `text`, and returns its full text. */
  function recordOf(text, selector = "[data-testid=post]") {
    return eventually(`"${text}" in the record`, async () => {
      await control(`${dealId()}/handOverRecords`);
      await support.goto(link);
      await support.getByRole("heading", { level: 1 }).waitFor();
      await support.locator("details[aria-busy=true]").first().waitFor({ state: "detached" });
      return (await support.locator(selector, { hasText: text }).allInnerTexts())[0];
    });
  }

  test("the form keeps its values after an error, and a double click opens one deal", async () => {
    await control("days-ago/131");
    ann = await signIn(ANN, app.origin);
    await ann.getByLabel("What is it about?").fill("A bike");
    await ann.getByLabel("The other person's email address").fill(ANN);
    await press(ann, "Open the deal");
    await ann.getByRole("alert").getByText("two different customers").waitFor();
    assert.equal(await ann.getByLabel("What is it about?").inputValue(), "A bike");
    assert.match(errors[0].splice(0).join(), /400/);
    await openDeal(ann, "A bike");
    await ann.getByText("must sign in once").waitFor();
    assert.deepEqual(await listOf(BEN), [{ id: dealId(), title: "A bike" }]);
  });

  test("a file that is too large is refused, with the limit", async () => {
    ben = await signIn(BEN, app.origin);
    await leave(ben);
    await press(ann, "Try again");
    await ann.locator("input[type=file]").setInputFiles({ ...TERMS, buffer: Buffer.alloc(2 ** 23 + 1) });
    await send(ann, "Too large");
    await ann.getByText("Each file can be up to 8 MiB").waitFor();
    await press(ann, "Edit");
    await ann.locator(".conclave-tray").getByRole("button", { name: "Remove" }).click();
  });

  test("the app's server learns of an agreement while no page is open", async () => {
    await ann.locator("input[type=file]").setInputFiles(TERMS);
    await say(ann, "The bike for 400 EUR, on the attached terms?", "sent");
    await eventually("Ann's signature", () => ann.evaluate(() => window.hasSigned()));
    await leave(ann);

    await control("days-ago/130");
    await control(`${dealId()}/holdRecords`);
    await ben.goto(link);
    await postOf(ben, "The bike for 400 EUR", "certified");
    await say(ben, "I accept");
    await ben.getByText("No agreement is on record").waitFor();
    await ben.getByRole("status").getByText("No agreement yet").waitFor();
    await leave(ben);
    await control(`${dealId()}/releaseRecords`);
    await eventually("the agreement", async () => (await readDeal()).agreement);
    assert.equal(logCount("Agreement in deal"), 1);

    await ben.goto(link);
    await ben.getByRole("status").getByText("You have an agreement").waitFor();
    await ben.getByText("Records of conversation 1").click();
    await recordedPosts(ben).getByText("We recorded this as the agreement").waitFor();
  });

  test("130 days later, a browser's new export has no warning although Ben's device is retired", async () => {
    await ann.goto(link);
    await postOf(ann, "I accept", "certified");
    // This closes an endpoint, which waits for the checkpoints that are under way.
    const key = await ann.evaluate(() => window.registryKey());
    await leave(ann);
    await ben.context().close();
    await control("days-ago/0");
    ben = await signIn(BEN, app.origin);
    await ben.evaluate(() => window.retireOtherDevices());

    await ann.goto(app.origin);
    const report = await checkExport(new Blob([await ann.evaluate(() => window.exportDeal())]), { key });
    assert.deepEqual([report.verdict, fileWarnings(report)], ["open-ended", []]);
    assert.ok(report.advice[0].startsWith(`The device of ${BEN} was retired on`), report.advice[0]);
    const daysAgo = (Date.now() - Date.parse(report.result.coverage.at(-1).signedBefore)) / DAY_MS;
    assert.deepEqual([report.messages.at(-1).parts[0].text, Math.round(daysAgo)], ["I accept", 130]);
  });

  test("130 days later, without its devices or witnesses, the deal is read on new phones and printed", async () => {
    await Promise.all([ann, ben].map((page) => page.context().close()));
    await control(`${dealId()}/erase`);

    const phone = { viewport: { width: 390, height: 844 }, isMobile: true };
    [ann, ben, support] = await Promise.all([
      signIn(ANN, app.origin, phone),
      signIn(BEN, app.origin, phone),
      signIn(SUPPORT, `${app.origin}/?user=${ANN}`),
    ]);
    for (const page of [ann, ben]) await page.evaluate(() => window.retireOtherDevices());
    for (const page of [ann, ben, support]) {
      await page.getByRole("link", { name: "A bike" }).click();
      await recordedPosts(page).getByText("I accept", { exact: true }).waitFor();
      const text = await page.locator("main").innerText();
      assert.match(text, /They have agreed.*read-only.*The bike for 400 EUR.*It is identical to/s);
      assert.doesNotMatch(await page.getByTestId("verdict").innerText(), /deal-|Witness|Read the note/);
      for (const user of [ANN, BEN]) assert.ok(text.includes(`The device of ${user} was retired on`), text);
    }

    await support.emulateMedia({ media: "print" });
    const printed = await support.locator("main").innerText();
    // To look at the printout, set this variable to a file name.
    const pdf = await support.pdf({ format: "A4", path: process.env.DEAL_ROOM_PRINTOUT });
    await support.emulateMedia({ media: null });
    const then = new Date(Date.now() - 130 * DAY_MS).getFullYear();
    for (const part of ["Ann", "Ben+bike", String(then), "It is identical to", hash("sha256", TERMS.buffer)])
      assert.ok(printed.includes(part), part);
    assert.doesNotMatch(printed, /Sign out|Delete the deal/);
    assert.ok(pdf.toString("latin1").match(/\/Type \/Page\b/g).length <= 2);
  });

  test("the stored file has no warning on the verify page, and the stored PDF matches it", async () => {
    const links = [
      ann.getByRole("link", { name: "Save the signed file" }),
      ann.getByTestId("attachment").getByRole("link"),
    ];
    const files = ["deal.jsonl", "terms.pdf"].map((name) => machine.file(name));
    for (const [index, one] of links.entries()) {
      const [download] = await Promise.all([ann.waitForEvent("download"), one.click()]);
      await download.saveAs(files[index]);
    }
    assert.deepEqual(fs.readFileSync(files[1]), TERMS.buffer);
    const site = new StarterApp(browser, app.origin);
    site.serverKey = () => ann.evaluate(() => window.registryKey());
    const page = await site.check(await site.newDevice(), files);
    assert.match(await page.locator("[data-verdict]").getAttribute("data-verdict"), /^(verified|open-ended)$/);
    assert.match(await recordedPosts(page).first().innerText(), /It is identical to/);
    await page.context().close();
  });

  test("only a deal's users and support can read its records and files, which cannot run as a page", async () => {
    const { records, files } = await readDeal();
    for (const target of [`/${records[0].path}`, `/files/${files[0]}`]) {
      const answers = await Promise.all(["", "eve@example.org", BEN, SUPPORT].map((user) => call(user, "GET", target)));
      assert.deepEqual(
        answers.map(({ status }) => status),
        [401, 404, 200, 200],
      );
      const names = ["content-type", "content-disposition", "content-security-policy", "x-content-type-options"];
      assert.deepEqual(
        names.map((name) => answers[2].headers.get(name)),
        ["application/octet-stream", "attachment", "sandbox", "nosniff"],
      );
    }
  });

  test("erasing a user's list shows their deals, and leaves them to the other user", async () => {
    const asEve = (method) =>
      app.fetch(`/api/deals?user=${encodeURIComponent(BEN)}`, { method, headers: { cookie: `user=eve@example.org` } });
    assert.deepEqual([await (await asEve("GET")).json(), (await asEve("DELETE")).status], [[], 403]);
    await support.goto(`${app.origin}/?user=${ANN}`);
    await press(support, "Erase the user's list");
    await eventually("the erasure", async () => (await listOf(ANN)).length === 0);
    await support.getByRole("link", { name: `A bike (${dealId()})` }).waitFor();
    assert.deepEqual([(await listOf(BEN)).length, (await readDeal()).records.length], [1, 1]);
  });

  test("a first post triggers an email, and support sees the timestamped post before it is certified", async () => {
    await leave(ben, support);
    const mails = mailsTo(BEN);
    await ann.goto(app.origin);
    await openDeal(ann, "A logo for the bakery");
    await say(ann, "A logo by Friday, for 400 EUR?", "sent");
    const waiting = await recordOf("A logo by Friday", "article.card");
    assert.match(waiting, /Not certified/);
    await eventually("Ben's mail", () => mailsTo(BEN) === mails + 1);

    await ben.goto(link);
    await postOf(ben, "A logo by Friday", "certified");
    await say(ben, "Yes, by Friday.");
    const certified = await recordOf("A logo by Friday");
    assert.equal(/Received .*?\./.exec(certified)[0], /Received .*?\./.exec(waiting)[0]);
  });

  test("posts are certified while the recipient is offline, and the record does not claim delivery", async () => {
    await ben.goto("about:blank");
    const mails = mailsTo(BEN);
    await say(ann, "Any news?");
    await say(ann, "It is Friday. I cancel.");
    const record = await recordOf("I cancel");
    assert.match(record, /do not show that ben.*'s browser received this/);
    assert.doesNotMatch(record, /date is false/);
    assert.doesNotMatch(await recordOf("Any news?"), /silent/);
    await eventually("Ben's next mail", () => mailsTo(BEN) > mails);
  });

  test("a backdated post is flagged, and is listed after the cancellation that preceded it", async () => {
    const { current, witnesses, devices } = (await readDeal()).live;
    await setBlocked(ann, devices[1], "block");
    await ben.goto(app.origin);
    await ben.evaluate(
      async ([address, witness, at]) => {
        const endpoint = await window.Endpoint.open({ url: "/conclave" });
        // The witness must refuse this direct conversation, so the message must not appear in the deal's record.
        await endpoint.send(witness, "Between us: I was on time.", { until: "stored" });
        await endpoint.send(address, window.withContext("Here is the logo.", { at, after: null }));
        await endpoint.close();
      },
      [current, witnesses[0], Date.now() - 2 * DAY_MS],
    );
    assert.match(await recordOf("Here is the logo"), /The author's date is false/);
    assert.match((await recordedPosts(support).allInnerTexts()).slice(-2).join(), /I cancel.*Here is the logo/s);
    assert.equal(await support.getByText("Between us").count(), 0);
  });

  test("the record shows that a user's browser received a post even though its sender was blocked", async () => {
    await say(ann, "I have blocked you, and got nothing.");
    await recordOf("I have blocked you");
    assert.match(await recordOf("Here is the logo"), /shows that ann@example.org's browser had this by/);
  });

  test("clearing a browser continues the deal in a new conversation, and the record keeps both", async () => {
    await ben.goto(link);
    annsFirst = ann;
    await annsFirst.goto("about:blank");
    ann = await signIn(ANN, link);
    await recordedPosts(ann).getByText("Here is the logo.").waitFor();
    await press(ann, "Continue here");
    await say(ann, "I never got a logo.");
    await postOf(ben, "I never got a logo.", "certified");
    const ended = ben.getByRole("region", { name: "An earlier conversation" });
    await ended.getByText("has ended").waitFor();
    assert.equal(await ended.getByRole("textbox").count(), 0);
    await say(ben, "You did.");
    await recordOf("You did.");
    const [first, second] = await support.locator("main > details").allInnerTexts();
    assert.match(first, /conversation 1\n.*Here is the logo/s);
    assert.match(second, /2 \(current\).*I never got a logo.*ann@example.org switched to another browser/s);
  });

  test("a user who returns to an earlier browser resumes that browser's conversation", async () => {
    await annsFirst.goto(link);
    await press(annsFirst, "Write here again");
    await say(annsFirst, "I have found it.");
    await eventually("the return", async () => /returned to this conversation/.test(await recordOf("I have found it")));
    await support.getByText("conversation 1 (current)").waitFor();
  });

  test("when both users have two devices, one user's switch does not change the other's device", async () => {
    const laptop = { ann, ben };
    const noticeOf = (page, kind, hasText) =>
      page.locator(`.conclave-notice[data-kind="${kind}"]`, { hasText }).waitFor();
    await setBlocked(annsFirst, (await readDeal()).live.devices[1], "unblock");
    const body = new URLSearchParams({ title: "A sign for the door", partner: BEN });
    const opened = await app.fetch("/api/deals", { method: "POST", headers: { cookie: `user=${ANN}` }, body });
    const room = `${app.origin}/?deal=${(await opened.json()).id}`;
    const dispute = link;
    link = room;
    const hasMovedTo = (number) =>
      eventually(`conversation ${number}`, async () => {
        const { live } = await readDeal();
        return live.current === live.conversations[number - 1].address;
      });
    /** Briefly opens the deal on a device that is not a member, until the Registry lists that device as last used. */
    async function glance(page) {
      await page.goto(room);
      await page.getByText("Writing here ends the conversation in your other browser").waitFor();
      await eventually("the Registry's note", () => page.evaluate(() => window.isLastUsed()));
      await leave(page);
    }
    await leave(annsFirst, laptop.ben);

    // Posts stay pending while the other member's device is offline: Ann sends two while Ben's laptop is offline.
    await laptop.ann.goto(room);
    await say(laptop.ann, "Hello again.", "sent");
    await say(laptop.ann, "A sign for 90 EUR?", "sent");
    await noticeOf(laptop.ann, "waitingForMembers", "Ben");
    await noticeOf(laptop.ann, "waitingForMembers", /need to be online again/);
    await hasMovedTo(1);

    // Ben switches to his phone, so Ann starts a second conversation with that device, and the deal moves to it.
    const phone = { ann: annsFirst, ben: await signIn(BEN, room) };
    await phone.ben.getByRole("button", { name: "Continue here" }).waitFor();
    await glance(phone.ben);
    await laptop.ann.reload();
    await noticeOf(laptop.ann, "membersSwitchedDevice", "Ben");
    await press(laptop.ann, "Start a new conversation");
    await laptop.ann.getByRole("region", { name: "An earlier conversation" }).waitFor();
    await say(laptop.ann.locator(".room > .conclave-chat"), "Are you on your phone?", "sent");
    await phone.ben.goto(room);
    await postOf(laptop.ann, "Are you on your phone?", "certified");
    await hasMovedTo(2);

    // Ben's laptop comes back online and signs the two pending posts. When Ben continues there, the deal moves back to
    // the first conversation, even though Ann last used her phone.
    await leave(phone.ben);
    await laptop.ben.goto(room);
    await postOf(laptop.ann, "A sign for 90 EUR?", "certified");
    await leave(laptop.ann);
    await glance(phone.ann);
    await press(laptop.ben, "Continue here");
    await say(laptop.ben, "90 is fine.");
    await hasMovedTo(1);

    // Ann continues on her phone, which starts a third conversation. Her post stays pending until Ben's laptop is
    // online, even though he last used his phone.
    await leave(laptop.ben);
    await glance(phone.ben);
    await phone.ann.goto(room);
    await press(phone.ann, "Continue here");
    await say(phone.ann, "Is it ready?", "sent");
    await noticeOf(phone.ann, "waitingForMembers", "Ben");
    await laptop.ben.goto(room);
    await postOf(phone.ann, "Is it ready?", "certified");
    await hasMovedTo(3);

    await recordOf("Is it ready?");
    assert.equal(await support.getByText("Not certified").count(), 0);
    assert.deepEqual(await support.locator("details > mark").allInnerTexts(), [
      `${ANN} wrote to another browser of ${BEN}.`,
      `${ANN} switched to another browser.`,
    ]);
    link = dispute;
    await Promise.all([support.goto(link), leave(ben)]);
  });

  test("the API routes reject unauthorized callers, and no witness or page has reported an error", async () => {
    const rejected = await Promise.all([
      call("", "POST", "/visit"),
      call("eve@example.org", "POST", "/visit"),
      call(ANN, "GET", "/notes/0"),
      call(ANN, "POST", "/close"),
      call(ANN, "POST", "/quotas/0"),
      call(ANN, "DELETE", ""),
      call(SUPPORT, "DELETE", "", { origin: "https://elsewhere.example" }),
    ]);
    assert.deepEqual(
      rejected.map(({ status }) => status),
      [401, 404, 403, 403, 403, 403, 403],
    );
    assert.deepEqual(
      app.logs().filter((line) => line.includes("agent failed")),
      [],
    );
    assert.deepEqual(errors.flat(), []);
  });

  test("closing a deal keeps its record, and deleting the deal removes it", async () => {
    await annsFirst.clock.install();
    await annsFirst.goto(link);
    await annsFirst.getByRole("textbox", { name: "Message" }).waitFor();
    // Stop the page's polling, so that Ann can still write after the deal is closed.
    let resume;
    const resumed = new Promise((resolve) => (resume = resolve));
    await annsFirst.route("**/visit", (route) => resumed.then(() => route.continue()));
    await press(support, "Close the deal");
    await support.getByText("Support closed it on").waitFor();
    await eventually("every record", async () => (await recordedPosts(support).count()) === 7 + 2);
    await say(annsFirst, "One more thing.", "sent");
    resume();
    await annsFirst.clock.fastForward(10_000);
    await annsFirst.getByText("Support closed it on").waitFor();
    await annsFirst.getByText("Not certified, because the deal was closed").waitFor();
    assert.equal(await annsFirst.getByRole("textbox").or(annsFirst.getByText("I accept")).count(), 0);
    await leave(annsFirst);
    await press(support, "Delete the deal");
    await support.getByText("There is no such deal").waitFor();
    const keys = await (await app.fetch("/api/test/keys")).json();
    assert.deepEqual([keys.length > 0, keys.filter((key) => key.includes(dealId()))], [true, []]);
  });

  test("signing out replaces the room with the sign-in form in every tab", async () => {
    await ben.goto(app.origin);
    const other = await ben.context().newPage();
    await other.goto(link);
    await press(other, "Sign out");
    for (const tab of [other, ben]) await tab.getByLabel("Your email address").waitFor();
    assert.deepEqual(await ben.context().cookies(), []);
  });
});
