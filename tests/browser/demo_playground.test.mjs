// Tests the demo's playground within a single visit. The tests share the room, and each leaves it with all members
// present.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, before, describe, test } from "node:test";
import { assertAccessibleInBothThemes } from "../support/accessibility.mjs";
import { AgentWindow } from "../support/browser.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { inBrowser } from "../support/suite.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const WIDE = { width: 1400, height: 900 };
const PHONE = { width: 360, height: 720 };

describe("the demo's playground", () => {
  const state = temporaryFolder();
  const options = { state: state.path, shards: 1 };
  const suite = inBrowser(options);
  let page, guest;
  after(() => state.remove());
  before(async () => {
    page = await (await suite.browser.newContext({ viewport: WIDE })).newPage();
    guest = new AgentWindow(page, "guest");
    await page.goto(`${suite.deployment.url}/demo/`);
    await click("enter");
    await certified("I’m a small program");
    await byId("slow-motion").uncheck();
    await byId("show-signatures").check();
    // The first posts have already exercised the transitions. Animating every later signature would only slow the tests
    // down.
    await page.emulateMedia({ reducedMotion: "reduce" });
  });

  const byId = (id) => page.getByTestId(id);
  const click = (id) => byId(id).click();
  const shows = (id, hasText) => byId(id).filter({ hasText }).last().waitFor();
  const post = (hasText) => page.locator(".conclave-post").filter({ hasText });
  const certified = (text) => post(text).and(page.locator('[data-status="certified"]')).waitFor();
  const receipt = (text, name) => post(text).getByRole("img", { name, exact: true }).waitFor();
  const everybodyHasAll = async () => {
    const { length } = await guest.posts();
    for (const role of ["guest", "ada", "ben", "tally"])
      await shows(`member-${role}`, `online · ${length} posts stored`);
  };

  test("one click opens a room with labelled members, and the agent Tally verifies its history", async () => {
    assert.deepEqual(await page.locator(".conclave-author").allTextContents(), [
      "Ada scripted",
      "Ben scripted",
      "Tally agent",
    ]);
    await receipt("Welcome!", "Signed by You, Ada, Ben, and Tally");
    await page.getByRole("button", { name: "Tally, check", exact: true }).click();
    await certified(/I checked 4 posts and \d+ signatures/);
    await everybodyHasAll();
    assert.deepEqual(guest.said, []);
  });

  /**
   * Waits for a visible notice with this text, and checks that neither a row nor the experiment's banner repeats it.
   */
  async function announcesOnce(hasText) {
    await page.locator(".conclave-notice", { hasText }).waitFor();
    assert.equal(await page.locator(".conclave-outcome", { hasText }).count(), 0);
    assert.equal(await byId("explanation").isVisible(), false);
  }

  test("a post is certified with three of four members online but not two, and absent members catch up", async () => {
    await click("away-ben");
    await shows("explanation", "3 of 4");
    await guest.say("with three");
    await certified("with three");
    await receipt("with three", "Stored by You, Ada, and Tally");
    await click("away-ada");
    await shows("explanation", "2 of 4");
    await guest.say("with two");
    await receipt("with two", "Signed by You and Tally");
    await announcesOnce("Waiting for Ada and Ben");
    await assertAccessibleInBothThemes(page);
    await click("end-experiment");
    await certified("with two");
    await shows("remark", "Ben is back, and has fetched and verified 1 missed post.");
    await everybodyHasAll();
  });

  test("posts from a member who has gone offline are shown, and are certified when that member returns", async () => {
    await click("write-unseen");
    await shows("remark", "Ben wrote while you were offline");
    await announcesOnce(/Waiting for .*Ben/);
    await shows("member-ben", "away");
    await click("end-experiment");
    await certified("Ring twice");
    const written = post(/Are you there\?|bike on Friday|Ring twice/);
    assert.deepEqual([await written.count(), await written.locator("[data-mark]").allTextContents()], [3, []]);
    await everybodyHasAll();
  });

  test("a post stays pending while the connection is cut, and is certified after reconnecting", async () => {
    await click("cut-link");
    for (const role of ["guest", "ada", "ben", "tally"]) await shows(`member-${role}`, "offline");
    await guest.say("over a cut link");
    await receipt("over a cut link", "Stored by nobody yet");
    await click("end-experiment");
    await certified("over a cut link");
    const story = await page.getByRole("log").getByRole("listitem").allTextContents();
    assert.match(story.slice(-3).join("|"), /You cut the link[^|]*\|.*over a cut link.*\|The link is back\.$/);
    await everybodyHasAll();
  });

  // CONV-H12
  test("a killed server is reported as unreachable, and a pending post is certified after its restart", async () => {
    const { port } = new URL(suite.deployment.url);
    for (const { pid } of suite.deployment.runtimes()) process.kill(pid, "SIGKILL");
    await suite.deployment.stop();
    await page.locator(".conclave-notice", { hasText: "The server cannot be reached" }).waitFor();
    await guest.say("to a dead server");
    await receipt("to a dead server", "Stored by nobody yet");
    suite.deployment = await Deployment.start({ ...options, port });
    await certified("to a dead server");
    await everybodyHasAll();
    await page.locator(".conclave-notice").first().waitFor({ state: "hidden" });
    assert.equal(await byId("dismiss").count(), 0);
  });

  test("members reject a forged post with the correct reason, including one who was offline at the time", async () => {
    const texts = (await guest.posts()).map(({ text }) => text);
    await click("away-ada");
    await shows("member-ada", "away");
    // A member detects that the sender is not the author only after it has verified, decrypted and decoded the message.
    const reasons = { ben: "sender is not its author", guest: "signature does not verify" };
    for (const [signer, reason] of Object.entries(reasons)) {
      await click(`forge-as-${signer}`);
      for (const role of ["guest", "tally"]) await shows(`verdict-${role}`, reason);
    }
    assert.deepEqual(await byId("verdict-ada").allTextContents(), ["no answer yet", "no answer yet"]);
    // Rejection events are delivered only to existing subscribers, so bring Ada back before the forged posts can reach
    // Ada's endpoint.
    await click("cut-link");
    await shows("member-guest", "offline");
    await click("away-ada");
    await shows("member-ada", "offline");
    await click("end-experiment");
    for (const reason of Object.values(reasons)) await shows("verdict-ada", reason);
    await guest.say("after the lies");
    await guest.holds([...texts, "after the lies"]);
    await everybodyHasAll();
  });

  // Random ids determine whether a member computes the conversation's secret or stores it. Any three members include
  // both kinds, so this test covers both.
  test("a post forged by any member causes a rejection event that is not replayed to later readers", {
    timeout: 2 * DEFAULT_DEADLINE_MS,
  }, async () => {
    const address = await byId("conversation").getAttribute("data-address");
    const [author] = /guest-\w+/.exec(address);
    for (const name of address
      .split(/[:,]/)
      .slice(1)
      .filter((member) => member !== author)) {
      const { sequenceId, rejection } = await page.evaluate(
        async ([address, name, author]) => {
          const [{ Backend }, { Endpoint }, { forge }] = await Promise.all([
            import("/client/backend.js"),
            import("/client/index.js"),
            import("/demo/forger/main.js"),
          ]);
          const storageName = `conclave playground ${name}`;
          await using liar = await Endpoint.open({ url: location.origin, name, storageName, worker: false });
          await using victim = await Endpoint.open({ url: location.origin, name: author, worker: false });
          const events = victim.events();
          const backend = await Backend.connect({ url: location.origin });
          const sequenceId = await forge(backend, liar, storageName, address, {
            author: `agent:${author}`,
            sender: liar.address,
            text: "a lie",
          });
          for await (const rejection of events) if (rejection.kind === "rejection") return { sequenceId, rejection };
        },
        [address, name, author],
      );
      assert.deepEqual(rejection, {
        kind: "rejection",
        address,
        sequenceId,
        detail: "the proposal's sender is not its author",
      });
    }
  });

  test("the history can be exported as a file and opened on the verification page", async () => {
    await page.getByRole("button", { name: "Export" }).click();
    const follow = (name) => page.getByRole("link", { name }).click();
    const [download] = await Promise.all([page.waitForEvent("download"), follow("Save the file")]);
    const file = fs.readFileSync(await download.path(), "utf8");
    assert.match(file, /lights included/);
    assert.doesNotMatch(file, /pay 1,000/);
    const [checker] = await Promise.all([page.context().waitForEvent("page"), follow("Check it")]);
    await checker.locator('[data-testid="verdict"][data-verdict="key-unchecked"]').waitFor();
    await checker.getByTestId("post").filter({ hasText: "lights included" }).waitFor();
    await checker.close();
    await page.getByRole("button", { name: "Close" }).click();
  });

  test("the last post's proof and the safety numbers scroll into view when expanded", async () => {
    const isUncovered = (target) => {
      const { x, y, width, height } = target.getBoundingClientRect();
      return target.contains(document.elementFromPoint(x + width / 2, y + height / 2));
    };
    for (const [summary, content] of [
      [page.locator(".conclave-receipt"), "verify"],
      [byId("safety-summary"), "safety-number"],
    ]) {
      await summary.last().click();
      await until(`${content} to be in view`, () => byId(content).first().evaluate(isUncovered));
      await summary.last().click();
    }
  });

  test("Tab focuses the last post, arrow keys move between posts, and verifying keeps the focus", async () => {
    const receipts = page.locator(".conclave-receipt");
    const hasFocus = (target) => target.and(page.locator(":focus")).waitFor();
    await page.getByRole("log").press("Tab");
    await hasFocus(receipts.last());
    await page.keyboard.press("ArrowUp");
    await hasFocus(receipts.nth(-2));
    await page.keyboard.press("Enter");
    const verify = byId("verify").filter({ visible: true });
    await verify.press("Enter");
    await byId("verdict").waitFor();
    await hasFocus(verify);
    await receipts.nth(-2).press("Enter");
  });

  test("the phone layout shows one pane at a time and moves the keyboard focus to it", async (context) => {
    await page.setViewportSize(PHONE);
    context.after(() => page.setViewportSize(WIDE));
    await page.locator(".conclave-receipt").last().press("Enter");
    await byId("verify").last().waitFor();
    await click("to-details");
    await page.keyboard.press("Escape");
    await page.locator("#posts-pane:focus").waitFor();
    for (const pane of ["details", "posts", "list"]) {
      await byId(`to-${pane}`).press("Enter");
      assert.equal(await page.evaluate(() => document.activeElement.id), `${pane}-pane`);
      assert.equal(await page.locator('[id$="-pane"]:visible').count(), 1);
      await assertAccessibleInBothThemes(page);
    }
    await page.locator(".conclave-summary").press("Enter");
  });

  test("a post from a second window that joins by link is marked unread, and the draft is preserved", async () => {
    await guest.field.fill("a draft");
    const [second] = await Promise.all([page.context().waitForEvent("page"), click("second-window")]);
    const friend = new AgentWindow(second, "friend");
    await second.getByTestId("enter").click();
    assert.match(await friend.alert(), /open in another window/);
    await assertAccessibleInBothThemes(second);
    await second.getByTestId("name-input").fill(friend.name);
    await second.getByTestId("name-submit").click();
    await friend.say("may I join?");
    await friend.holds(["may I join?"]);
    await page
      .locator(".conclave-summary")
      .filter({ hasText: /may I join\?.*1 unread/ })
      .click();
    await page.locator(".conclave-first-new").waitFor();
    await byId("show-signatures").check();
    await receipt("may I join?", "Signed by You, Ada, Ben, friend, and Tally");
    assert.match(await page.locator(".conclave-summary").last().textContent(), /may I join\?/, "a stranger is last");
    await page.locator(".conclave-summary").filter({ hasNotText: "may I join?" }).click();
    assert.equal(await guest.field.inputValue(), "a draft");
    await second.close();
  });

  test("reloading or re-entering reopens the same room without duplicating posts", async () => {
    const texts = (await guest.posts()).map(({ text }) => text);
    const address = await byId("conversation").getAttribute("data-address");
    await guest.reload();
    await guest.holds(texts);
    await click("leave");
    await click("enter");
    await until("the saved draft", async () => (await guest.field.inputValue()) === "a draft");
    await guest.say("here again");
    await guest.holds([...texts, "here again"]);
    assert.equal(await byId("conversation").getAttribute("data-address"), address);
  });

  test("a browser that remembers the names but has lost the keys gets a new room", async () => {
    const { origins } = await page.context().storageState();
    const other = await (await suite.browser.newContext({ storageState: { cookies: [], origins } })).newPage();
    await other.goto(`${suite.deployment.url}/demo/`);
    await other.getByRole("button", { name: "Back to your room" }).click();
    assert.notEqual(await other.getByTestId("agent-name").textContent(), await byId("agent-name").textContent());
  });
});

describe("the demo on a private deployment", () => {
  const key = "a-key-for-the-demo-that-is-long-enough-0123456789";
  const suite = inBrowser({ shards: 1, variables: { CONCLAVE_AUTH_ENABLED: "true", CONCLAVE_AUTH_API_KEY_app: key } });

  test("the demo prompts for the API key until it is correct, and remembers it across a reload", async () => {
    const page = await suite.browser.newPage();
    const guest = new AgentWindow(page, "guest");
    const answers = ["", "wrong", key];
    page.on("dialog", (dialog) => dialog.accept(answers.shift()));
    await page.goto(`${suite.deployment.url}/demo/`);
    await page.getByTestId("enter").click();
    assert.match(await guest.alert(), /This server is private/);
    await page.getByTestId("enter").click();
    await guest.sees("lights included");
    await guest.reload();
    await page.getByTestId("forge-as-ben").click();
    await page.getByTestId("verdict-ada").filter({ hasText: "refused" }).waitFor();
  });
});
