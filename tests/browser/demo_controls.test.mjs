// Tests the demo's forms, links and scrolling.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { registerAgent } from "../support/agents.mjs";
import { AgentWindow } from "../support/browser.mjs";
import { waitForPaint } from "../support/chat_page.mjs";
import { demoHelpers } from "../support/demo.mjs";
import { programOpener } from "../support/programs.mjs";
import { controlQuota } from "../support/quota.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";

describe("the demo's controls", () => {
  const suite = inBrowser();
  const { named, profile, agent, pair } = demoHelpers(suite);
  const program = programOpener(suite);

  test("the name form shows why it rejects an invalid or taken name, and ignores capitals and spaces", async () => {
    const context = await profile();
    const page = await context.newPage();
    await page.goto(`${suite.deployment.url}/demo/`);
    for (const name of ["Not A Name", "José", "al", "a".repeat(33)]) {
      await page.getByTestId("name-input").fill(name);
      await page.getByTestId("name-submit").click();
      await page.getByRole("alert").getByText(`"${name}" is not a valid name. Use 3 to 32`).waitFor();
    }

    const alice = await registerAgent(suite.deployment.url, named("alice"));
    await page.getByTestId("name-input").fill(alice.name);
    await page.getByTestId("name-submit").click();
    await page
      .getByRole("alert")
      .filter({ hasText: /taken|belongs/i })
      .waitFor();

    const carol = named("carol");
    await page.getByTestId("name-input").fill(` ${carol.toUpperCase()} `);
    await page.getByTestId("name-submit").click();
    await page.waitForURL(`**/?agent=${carol}`);
  });

  test("invalid, unknown or too many members are rejected before the message field is shown", async () => {
    const alice = await agent("alice");
    const bob = await registerAgent(suite.deployment.url, named("bob"));
    const isRejected = async (message) => {
      await alice.page.getByRole("alert").filter({ hasText: message }).waitFor();
      assert.equal(await alice.field.count(), 0);
    };
    for (const [text, message] of [
      ["Hello Bob, is this certified?", '"Hello Bob" is not a valid name. Use 3 to 32'],
      ["how are you", '"how are you" is not a valid name'],
      [`${bob.name.toUpperCase()} , Nobody`, "no one called nobody."],
      [alice.name.toUpperCase(), "other than your own"],
      [Array.from({ length: 32 }, (_, number) => `member-${number}`).join(), "up to 32 members"],
    ]) {
      await alice.submitMembers(text);
      await isRejected(message);
      assert.equal(await alice.page.getByTestId("members-input").inputValue(), text);
    }
    await alice.page.evaluate(() => (location.hash = "agent:stranger"));
    await alice.reload();
    await isRejected("no one called stranger.");
  });

  test("new posts scroll the list only if it is at its end, and errors appear in the viewport", async () => {
    const [alice, bob] = await pair();
    // Together, the posts are taller than the window.
    const texts = ["first", ...["second", "third"].map((text) => text + "\nand a line".repeat(15))];
    for (const text of texts.slice(1)) {
      await waitForPaint(bob.page);
      await alice.say(text);
    }
    await bob.holds(texts);
    await alice.holds(texts);
    const log = alice.page.getByRole("log");
    await log.evaluate((list) => list.scrollTo(0, 0));
    await bob.say("while alice reads");
    await alice.holds([...texts, "while alice reads"]);
    assert.equal(await log.evaluate((list) => list.scrollTop), 0);
    await bob.holds([...texts, "while alice reads"]);
    const isInView = (element) => {
      const { top, bottom } = element.getBoundingClientRect();
      return top >= 0 && bottom <= window.innerHeight;
    };
    assert.equal(await bob.sendButton.evaluate(isInView), true);
    const showsLastPost = ({ name, page }) =>
      until(`${name} to see the last post`, () =>
        page
          .getByRole("log")
          .evaluate((list) => list.scrollTop > 0 && list.scrollHeight - list.clientHeight - list.scrollTop < 2),
      );
    await showsLastPost(bob);
    await alice.page.getByRole("button", { name: "1 new post" }).click();
    await showsLastPost(alice);
    await alice.field.fill("one\ntwo\nthree\nfour");
    await alice.field.press("s");
    await showsLastPost(alice);
    await bob.field.fill("x".repeat(32_769));
    await bob.alert();
    assert.equal(await bob.page.getByRole("alert").evaluate(isInView), true);
  });

  test("a long conversation opens with its last 50 posts, and loading older ones does not move them", async () => {
    const alice = await agent("alice");
    const writer = await program("writer");
    await alice.talkTo("writer");
    await alice.say("first");
    await alice.holds(["first"]);
    const texts = Array.from({ length: 50 }, (_, number) => `post ${number}`);
    for (const [index, text] of texts.entries()) {
      await writer.send(`agent:${alice.name}`, text);
      // Wait for a paint every few posts, because a post that scrolls past between two frames would stay unread.
      if (index % 4 === 1) await alice.sees(text).then(() => waitForPaint(alice.page));
    }
    await alice.holds(["first", ...texts]);
    await alice.reload();
    await alice.holds(texts);
    // The page may have reloaded before the last post was marked as read.
    await waitForPaint(alice.page);
    await alice.page.locator(".conclave-badge").waitFor({ state: "detached" });
    const older = alice.page.getByRole("button", { name: "Show older posts" });
    const oldest = alice.page.getByText("post 0", { exact: true });
    await older.scrollIntoViewIfNeeded();
    const { y } = await oldest.boundingBox();
    await older.click();
    await alice.holds(["first", ...texts]);
    assert.ok(Math.abs((await oldest.boundingBox()).y - y) < 2);
    assert.deepEqual(
      [await older.isVisible(), await alice.page.getByRole("button", { name: "new post" }).isVisible()],
      [false, false],
    );
  });

  test("the storage-full alert disappears once space is freed", async () => {
    const context = await profile();
    const blank = await context.newPage();
    await blank.goto(`${suite.deployment.url}/favicon.svg`);
    const quota = await controlQuota(blank);
    const alice = await AgentWindow.open(context, suite.deployment.url, named("alice"));
    const bob = await program(named("bob"));
    await alice.talkTo(bob.name);
    await alice.say("first");
    await alice.holds(["first"]);

    await quota.fill();
    await bob.send(`agent:${alice.name}`, "no room", { until: "stored" });
    assert.match(await alice.alert(), /storage is full/);
    await quota.free();
    await alice.holds(["first", "no room"]);
    await alice.page.getByRole("alert").first().waitFor({ state: "hidden" });
  });

  test("a link with truncated percent-encoding still opens the agent", async () => {
    const alice = await agent("alice");
    await alice.page.goto("about:blank");
    await alice.page.goto(`${suite.deployment.url}/?agent=${alice.name}#agent:%E0%A4%A`);
    await alice.isOpen();
    assert.equal(await alice.page.getByTestId("dismiss").count(), 0);
  });

  test("a link with a new agent name asks for confirmation before registering it", async () => {
    const window = new AgentWindow(await (await profile()).newPage(), named("linked"));
    await window.page.goto(`${suite.deployment.url}/?agent=${window.name}`);
    await window.page.getByTestId("link-question").waitFor();
    assert.deepEqual(await window.page.evaluate(() => indexedDB.databases()), []);
    await window.page.getByTestId("name-submit").click();
    await window.isOpen();
  });

  test("the page cannot be embedded in an iframe", async () => {
    const { url } = suite.deployment;
    const page = await (await profile()).newPage();
    await page.route("**/framing.html", (route) =>
      route.fulfill({ contentType: "text/html", body: '<iframe src="/"></iframe>' }),
    );
    const rejection = page.waitForEvent("requestfailed");
    await page.goto(`${url}/framing.html`);
    assert.equal((await rejection).failure().errorText, "net::ERR_BLOCKED_BY_RESPONSE");
    assert.equal((await fetch(`${url}/_headers`)).status, 404);
  });

  test("double-clicking a remembered agent opens it only once", async () => {
    const alice = await agent("alice");
    await alice.page.getByTestId("leave").click();
    await alice.page.getByTestId("remembered-agent").dblclick();
    await alice.isOpen();
    assert.equal(await alice.page.evaluate(() => document.activeElement.id), "members");
    assert.equal(await alice.page.getByTestId("dismiss").count(), 0);
  });
});
