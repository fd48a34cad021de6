// Runs examples/deal-room on the packed release, in Chromium. The tests take one deal through a dispute, and check the
// record that the support team sees.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { checkExport } from "../../target/client-package/dist/verify.js";
import { launch, collectErrors } from "../support/browser.mjs";
import { send } from "../support/chat_page.mjs";
import { root, tool } from "../support/project.mjs";
import { waitForExit, UserMachine } from "../support/release.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const DAY_MS = 86_400_000;
const ANN = "ann@example.org";
const BEN = "ben@example.org";
const SUPPORT = "support@example.org";

/**
 * Code that exposes the client library on `window`, so that a test can act as a dishonest user with the browser's
 * console. It also exposes `isLastUsed`, which reports whether the Registry lists this device as its user's most
 * recently used.
 */
const CONSOLE = `
  import { Endpoint, withContext } from "@conclave/client";
  import { deviceOf } from "@conclave/client/app";
  async function isLastUsed() {
    const endpoint = await Endpoint.open({ url: "/conclave" });
    return (await deviceOf(endpoint, endpoint.address, { maxAgeMs: 0 }).finally(() => endpoint.close())).isLastUsed;
  }
  Object.assign(window, { Endpoint, withContext, isLastUsed });`;

const eventually = (what, probe) => until(what, probe, 2 * DEFAULT_DEADLINE_MS, 250);
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
const postOf = (page, text, status) =>
  page.locator(`.conclave-post[data-status="${status}"]`, { hasText: text }).waitFor();

async function say(page, text, status = "certified") {
  await send(page, text);
  await postOf(page, text, status);
}

describe("a dispute in the deal room", () => {
  const machine = new UserMachine();
  const errors = [];
  let app, browser, link, ann, annsFirst, ben, support;

  before(async () => {
    machine.unpack("conclave", "@conclave/client").link("wrangler").link("react").link("react-dom");
    fs.cpSync(path.join(root, "examples/deal-room"), machine.folder, { recursive: true });
    machine.write(".dev.vars", "STAND_IN_LOGIN=local");
    machine.write("src/api.js", machine.read("src/api.js") + CONSOLE);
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
  async function signIn(user, url) {
    const page = await (await browser.newContext()).newPage();
    page.setDefaultTimeout(2 * DEFAULT_DEADLINE_MS);
    errors.push(collectErrors(page, user));
    page.on("dialog", (dialog) => dialog.accept());
    await page.goto(url);
    await page.getByLabel("Your email address").fill(user);
    await press(page, "Sign in");
    return page;
  }

  const dealId = () => new URL(link).searchParams.get("deal");
  const call = (user, method, target, headers) =>
    app.fetch(`/api/deals/${dealId()}${target}`, { method, headers: { cookie: `user=${user}`, ...headers } });
  const mailsTo = (user) => app.logs().filter((line) => line.startsWith(`Mail to ${user}: Your deal`)).length;

  /** Reloads the support page until it shows the post containing `text`, and returns the full text of that entry. */
  function recordOf(text) {
    return eventually(`"${text}" in the record`, async () => {
      await support.reload();
      await support.getByRole("heading", { level: 1 }).waitFor();
      return (await support.getByRole("listitem").filter({ hasText: text }).allInnerTexts())[0];
    });
  }

  test("a first post triggers an email, and support sees the timestamped post before it is certified", async () => {
    ann = await signIn(ANN, app.origin);
    await ann.getByLabel("What is it about?").fill("A logo for the bakery");
    await ann.getByLabel("The other person's email address").fill(BEN);
    await press(ann, "Open the deal");
    await ann.getByText("must open the deal once").waitFor();
    link = ann.url();
    ben = await signIn(BEN, link);
    await ben.getByRole("textbox", { name: "Message" }).waitFor();
    await ben.goto("about:blank");

    await press(ann, "Try again");
    await say(ann, "A logo by Friday, for 400 EUR?", "sent");
    await eventually("Ben's mail", () => mailsTo(BEN) === 1);
    support = await signIn(SUPPORT, link);
    await support.getByRole("heading", { name: "Record" }).waitFor();
    const waiting = await recordOf("A logo by Friday");
    assert.match(waiting, /Not certified/);

    await ben.goto(link);
    await postOf(ben, "A logo by Friday", "certified");
    await say(ben, "Yes, by Friday.");
    const certified = await recordOf("A logo by Friday");
    assert.doesNotMatch(certified, /Not certified/);
    assert.equal(/Received .*/.exec(certified)[0], /Received .*/.exec(waiting)[0]);
  });

  test("posts are certified while the recipient is offline, and the record does not claim delivery", async () => {
    await ben.goto("about:blank");
    const mails = mailsTo(BEN);
    await say(ann, "Any news?");
    await say(ann, "It is Friday. I cancel.");
    const record = await recordOf("I cancel");
    assert.match(record, /There is no evidence yet that ben@example.org's browser received this/);
    assert.doesNotMatch(record, /Not certified|claims an earlier date/);
    assert.doesNotMatch(await recordOf("Any news?"), /silent/);
    await eventually("Ben's next mail", () => mailsTo(BEN) > mails);
  });

  test("a backdated post is flagged, and is listed after the cancellation that preceded it", async () => {
    await press(ann, "Block");
    await ann.getByText("You have blocked").waitFor();
    const { current, witnesses } = await (await call(SUPPORT, "GET", "/record")).json();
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
    assert.match(await recordOf("Here is the logo"), /The author claims an earlier date/);
    assert.deepEqual((await support.locator("li .text").allInnerTexts()).slice(-2), [
      "It is Friday. I cancel.",
      "Here is the logo.",
    ]);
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
    await press(ann, "Continue here");
    await say(ann, "I never got a logo.");
    await postOf(ben, "I never got a logo.", "certified");
    await ben.getByRole("region", { name: "An ended conversation" }).waitFor();
    await say(ben, "You did.");
    for (const page of [ann, ben]) {
      const ended = page.getByRole("region", { name: "An ended conversation" });
      await ended.getByText("has ended").waitFor();
      assert.equal(await ended.getByRole("textbox").count(), 0);
    }
    await recordOf("You did.");
    const [first, second] = await support.getByRole("region").allInnerTexts();
    assert.match(first, /1 of 2, ended.*Here is the logo/s);
    assert.match(second, /ann@example.org switched to a different browser.*I never got a logo/s);

    const file = await (await call(ANN, "GET", "/exports/1")).blob();
    const { verdict, result } = await checkExport(file);
    assert.deepEqual([verdict, result.posts.length], ["key-unchecked", 6]);
  });

  test("a user who returns to an earlier browser resumes that browser's conversation", async () => {
    await annsFirst.goto(link);
    await press(annsFirst, "Write here again");
    await say(annsFirst, "I have found it.");
    await eventually("the return", async () => /returned to this conversation/.test(await recordOf("I have found it")));
    await support.getByRole("heading", { name: "Conversation 2 of 2, ended" }).waitFor();
  });

  test("when both users have two devices, one user's switch does not change the other's device", async () => {
    const laptop = { ann, ben };
    const leave = (...pages) => Promise.all(pages.map((page) => page.goto("about:blank")));
    const noticeOf = (page, kind, hasText) =>
      page.locator(`.conclave-notice[data-kind="${kind}"]`, { hasText }).waitFor();
    const body = JSON.stringify({ title: "A sign for the door", partner: BEN });
    const { id } = await (
      await app.fetch("/api/deals", { method: "POST", headers: { cookie: `user=${ANN}` }, body })
    ).json();
    const room = `${app.origin}/?deal=${id}`;
    const hasMovedTo = (number) =>
      eventually(`conversation ${number}`, async () => {
        const deal = await (
          await app.fetch(`/api/deals/${id}/record`, { headers: { cookie: `user=${SUPPORT}` } })
        ).json();
        return deal.current === deal.conversations[number - 1].address;
      });
    /** Briefly opens the deal on a device that is not a member, until the Registry lists that device as last used. */
    async function glance(page) {
      await page.goto(room);
      await page.getByText("Its messages go to one of your other browsers").waitFor();
      await eventually("the Registry's note", () => page.evaluate(() => window.isLastUsed()));
      await leave(page);
    }
    await annsFirst.reload();
    await press(annsFirst, "Unblock");
    await annsFirst.getByRole("button", { name: "Block", exact: true }).waitFor();
    await leave(annsFirst, laptop.ben);

    // Posts stay pending while the other member's device is offline: Ann sends two while Ben's laptop is offline.
    await laptop.ann.goto(room);
    await say(laptop.ann, "Hello again.", "sent");
    await say(laptop.ann, "A sign for 90 EUR?", "sent");
    await noticeOf(laptop.ann, "waitingForMembers", BEN);
    await noticeOf(laptop.ann, "waitingForMembers", /need to be online again/);
    await hasMovedTo(1);

    // Ben switches to his phone, so Ann starts a second conversation with that device, and the deal moves to it.
    const phone = { ann: annsFirst, ben: await signIn(BEN, room) };
    await phone.ben.getByRole("button", { name: "Continue here" }).waitFor();
    await glance(phone.ben);
    await laptop.ann.reload();
    await noticeOf(laptop.ann, "membersSwitchedDevice", BEN);
    await press(laptop.ann, "Start a new conversation");
    await laptop.ann.getByRole("region", { name: "The conversation so far" }).waitFor();
    await say(laptop.ann.locator("main > .conclave-chat"), "Are you on your phone?", "sent");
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
    await noticeOf(phone.ann, "waitingForMembers", BEN);
    await laptop.ben.goto(room);
    await postOf(phone.ann, "Is it ready?", "certified");
    await hasMovedTo(3);

    await support.goto(room);
    await recordOf("Is it ready?");
    assert.equal(await support.getByText("Not certified").count(), 0);
    assert.deepEqual(await support.locator("section > p > mark").allInnerTexts(), [
      `${ANN} wrote to ${BEN} on a different browser from the one previously used for this deal.`,
      `${ANN} switched to a different browser, or cleared the previous one.`,
    ]);
    await Promise.all([support.goto(link), ben.goto(link)]);
  });

  test("the API routes reject unauthorized callers, and no witness or page has reported an error", async () => {
    const rejected = await Promise.all([
      call("", "POST", "/visit"),
      call("eve@example.org", "POST", "/visit"),
      call("eve@example.org", "GET", "/exports/1"),
      call(ANN, "GET", "/record"),
      call(ANN, "POST", "/close"),
      call(ANN, "POST", "/quotas/1"),
      call(ANN, "DELETE", ""),
      call(SUPPORT, "DELETE", "", { origin: "https://elsewhere.example" }),
    ]);
    assert.deepEqual(
      rejected.map(({ status }) => status),
      [401, 404, 404, 403, 403, 403, 403, 403],
    );
    assert.deepEqual(
      app.logs().filter((line) => line.includes("agent failed")),
      [],
    );
    assert.deepEqual(errors.flat(), []);
  });

  test("closing a deal keeps its record, and deleting the deal removes it", async () => {
    await press(support, "Close the deal");
    await support.getByText("The deal was closed on").waitFor();
    assert.equal(await support.getByRole("listitem").count(), 9);
    await ben.reload();
    await ben.getByText("Support has closed this deal").waitFor();
    assert.equal((await call(BEN, "GET", "/exports/1")).status, 403);
    await press(support, "Delete the deal");
    await support.getByText("There is no such deal").waitFor();
    assert.equal((await call(ANN, "GET", "/exports/1")).status, 404);
  });

  test("signing out replaces the room with the sign-in form in every tab", async () => {
    const other = await ben.context().newPage();
    await other.goto(link);
    await press(other, "Sign out");
    for (const tab of [other, ben]) await tab.getByLabel("Your email address").waitFor();
    assert.deepEqual(await ben.context().cookies(), []);
  });
});
