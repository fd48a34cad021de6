// Agents talk through the demo in real windows, across reloads and restarts.

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { AgentWindow } from "../support/browser.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";

let sequence = 0;
/** Returns a unique agent name. */
const named = (name) => `${name}-${(sequence += 1)}`;

describe("the demo", () => {
  const state = temporaryFolder();
  const suite = inBrowser({ state: state.path });
  after(() => state.remove());

  /** Creates a separate browser profile, as for another user. */
  const profile = () => suite.browser.newContext();
  const agent = async (name) => AgentWindow.open(await profile(), suite.deployment.url, named(name));

  /** Opens two agents that share one certified post. */
  const pair = async () => {
    const [alice, bob] = [await agent("alice"), await agent("bob")];
    await alice.talkTo(bob.name);
    await alice.say("first");
    await bob.join(`agent:${alice.name}`);
    await alice.holds(["first"]);
    await bob.holds(["first"]);
    return [alice, bob];
  };

  // CONV-E13, CONV-M06
  test("two windows talk, and both hold the same certified posts in the same order", async () => {
    const [alice, bob] = await pair();
    await bob.say("second");
    await alice.holds(["first", "second"]);
    await alice.say("third");
    await bob.holds(["first", "second", "third"]);
    await alice.holds(["first", "second", "third"]);
    assert.deepEqual(alice.said, []);
    assert.deepEqual(bob.said, []);
  });

  test("a stranger's conversation is a request that can be blocked or accepted", async () => {
    const [alice, bob] = await pair();
    const requests = bob.page.getByTestId("requests");
    const choose = (name) => requests.getByRole("button", { name, exact: true }).click();
    await choose("Block");
    await requests.getByText(`${alice.name} is blocked.`).waitFor();
    await bob.page.locator("#list-pane:focus").waitFor();
    await alice.say("second");
    await choose("Unblock");
    await bob.holds(["first", "second"]);

    const carol = await agent("carol");
    await carol.talkTo(bob.name);
    await carol.say("hello");
    await requests.getByText(`${carol.name} wants to talk.`).waitFor();
    await choose("Accept");
    await requests.waitFor({ state: "hidden" });
    await bob.holds(["hello"]);
  });

  test("an open post shows its hashes and signers, and verifies in the browser", async () => {
    const [alice, bob] = await pair();
    const post = bob.page.getByTestId("post").first();
    await post.getByTestId("proof-summary").click();
    assert.match(await post.getByTestId("record-hash").textContent(), /^rch_[A-Za-z0-9_-]{43}$/);
    assert.equal(await post.getByTestId("action-signers").locator("dt").count(), 2);
    assert.equal(await post.getByTestId("durability-signers").locator("dt").count(), 2);
    await post.getByTestId("verify").click();
    await post.getByTestId("verdict").waitFor();
    assert.equal(await post.getByTestId("verdict").getAttribute("data-valid"), "true");
    const own = alice.page.getByTestId("post").first();
    await own.getByTestId("proof-summary").click();
    assert.equal(
      await own.getByTestId("record-hash").textContent(),
      await post.getByTestId("record-hash").textContent(),
    );
  });

  // CONV-N01, CONV-D11, CONV-M04
  test("a reload of both windows in the middle of a post loses and repeats nothing", async () => {
    const [alice, bob] = await pair();
    for (let round = 0; round < 3; round += 1) {
      const texts = ["first", ...Array.from({ length: round + 1 }, (_, number) => `round ${number}`)];
      await alice.say(`round ${round}`);
      await alice.sees(`round ${round}`);
      await Promise.all([alice.page.reload(), bob.page.reload()]);
      await Promise.all([alice.isOpen(), bob.isOpen()]);
      await alice.holds(texts);
      await bob.holds(texts);
    }
  });

  // CONV-D11
  test("a post written while the other window is closed is certified when it opens again", async () => {
    const [alice, bob] = await pair();
    const url = bob.page.url();
    await bob.page.close();
    await alice.say("are you there?");
    await alice.sees("are you there?");
    await alice.reload();
    assert.deepEqual(
      (await alice.posts()).map(({ stage }) => stage === "certified"),
      [true, false],
    );
    const again = new AgentWindow(await bob.page.context().newPage(), bob.name);
    await again.page.goto(url);
    await again.isOpen();
    await alice.holds(["first", "are you there?"]);
    await again.holds(["first", "are you there?"]);
  });

  // CONV-H12, API-224
  test("a runtime killed in the middle of posts loses and repeats nothing", async () => {
    const [alice, bob] = await pair();
    const texts = ["first"];
    for (let round = 0; round < 3; round += 1) {
      const text = `before kill ${round}`;
      await alice.say(text);
      await alice.sees(text);
      await suite.deployment.killRuntime();
      texts.push(text);
      await alice.holds(texts);
      await bob.holds(texts);
    }
    await bob.say("after the kills");
    await alice.holds([...texts, "after the kills"]);
  });

  // CONV-N01, CONV-H12
  test("a kill of the runtime and a reload of both pages at once lose and repeat nothing", async () => {
    const [alice, bob] = await pair();
    await alice.say("through everything");
    await alice.sees("through everything");
    const killed = suite.deployment.killRuntime();
    await Promise.all([alice, bob].map((window) => window.reloadWhile(killed)));
    await alice.holds(["first", "through everything"]);
    await bob.holds(["first", "through everything"]);
  });

  // CONV-A01, CONV-A08, CONV-E13
  test("a group of four talks, and every member holds the same history", async () => {
    const members = [];
    for (const name of ["ann", "ben", "cem", "dee"]) members.push(await agent(name));
    const names = members.map(({ name }) => name).sort();
    const address = `group:${names.join(",")}`;
    const [ann, ben, cem, dee] = members;
    await ann.talkTo(cem.name, dee.name, ben.name);
    await ann.say("hello, all");
    for (const member of [ben, cem, dee]) await member.join(address);
    const texts = ["hello, all"];
    for (const member of members) await member.holds(texts);
    for (const member of [dee, cem, ben]) {
      await member.say(`from ${member.name}`);
      texts.push(`from ${member.name}`);
      for (const other of members) await other.holds(texts);
    }
  });

  // CONV-D01, CONV-D05
  test("posts written by both at once are all certified, in one order", async () => {
    const [alice, bob] = await pair();
    await Promise.all([alice.say("from alice"), bob.say("from bob")]);
    const order = await until("three certified posts", async () => {
      const posts = await alice.posts();
      return posts.length === 3 && posts.every(({ stage }) => stage === "certified") && posts.map(({ text }) => text);
    });
    assert.deepEqual([...order].sort(), ["first", "from alice", "from bob"]);
    await bob.holds(order);
  });

  test("what is refused says why: a name that breaks the grammar, a taken one", async () => {
    const context = await profile();
    const page = await context.newPage();
    const window = new AgentWindow(page, "unnamed");
    await page.goto(`${suite.deployment.url}/demo/`);
    await page.getByTestId("name-input").fill("Not A Name");
    await page.getByTestId("name-submit").click();
    assert.match(await window.alert(), /name/i);

    const alice = await agent("alice");
    await page.getByTestId("name-input").fill(alice.name);
    await page.getByTestId("name-submit").click();
    await page
      .getByRole("alert")
      .filter({ hasText: /taken|belongs/i })
      .waitFor();
  });

  test("a sentence or an unknown agent is refused before a post can be written, in the field and in a link", async () => {
    const [alice, bob] = [await agent("alice"), await agent("bob")];
    const isRefused = async (message) => {
      await alice.page.getByRole("alert").filter({ hasText: message }).waitFor();
      assert.equal(await alice.page.getByTestId("post-input").count(), 0);
    };
    for (const [text, message] of [
      ["Hello Bob, is this certified?", '"Hello Bob" is not a name. A name has 3 to 32'],
      ["how are you", '"how are you" is not a name'],
      [`${bob.name}, nobody`, "no agent called nobody."],
      [Array.from({ length: 32 }, (_, number) => `member-${number}`).join(), "at most 32 members"],
    ]) {
      await alice.submitMembers(text);
      await isRefused(message);
      assert.equal(await alice.page.getByTestId("members-input").inputValue(), text);
    }
    await alice.page.evaluate(() => (location.hash = "agent:stranger"));
    await alice.reload();
    await isRefused("no agent called stranger.");
  });

  test("the Enter that ends an input method's composition sends nothing", async () => {
    const [alice, bob] = await pair();
    const input = alice.page.getByTestId("post-input");
    await input.fill("日本");
    await input.dispatchEvent("keydown", { key: "Enter", isComposing: true });
    // Safari fires the events in this order.
    await input.dispatchEvent("compositionend");
    await input.dispatchEvent("keydown", { key: "Enter", keyCode: 229 });
    assert.equal(await input.inputValue(), "日本");
    await input.fill("日本語");
    await input.press("Enter");
    await bob.holds(["first", "日本語"]);
  });

  test("who reads further up is left there, who is at the end stays there, and a failure is in view", async () => {
    const [alice, bob] = await pair();
    const texts = ["first"];
    for (let number = 0; number < 8; number += 1) {
      await alice.say(`post ${number}`);
      texts.push(`post ${number}`);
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
    assert.equal(await bob.page.getByTestId("post-submit").evaluate(isInView), true);
    const showsLastPost = ({ name, page }) =>
      until(`${name} to see the last post`, () =>
        page
          .getByRole("log")
          .evaluate((list) => list.scrollTop > 0 && list.scrollHeight - list.clientHeight - list.scrollTop < 2),
      );
    await showsLastPost(bob);
    await alice.page.getByRole("button", { name: "1 new post" }).click();
    await showsLastPost(alice);
    await bob.say("x".repeat(32_769));
    await bob.alert();
    assert.equal(
      (await bob.page.getByTestId("post-input").inputValue()).length,
      32_769,
      "a refused text goes back into the field",
    );
    assert.equal(await bob.page.getByRole("alert").evaluate(isInView), true);
  });

  test("a link that is cut in the middle of a character opens the agent all the same", async () => {
    const alice = await agent("alice");
    await alice.page.goto("about:blank");
    await alice.page.goto(`${suite.deployment.url}/?agent=${alice.name}#agent:%E0%A4%A`);
    await alice.isOpen();
    assert.equal(await alice.page.getByTestId("dismiss").count(), 0);
  });

  test("a link with a new name asks before it registers", async () => {
    const window = new AgentWindow(await (await profile()).newPage(), named("linked"));
    await window.page.goto(`${suite.deployment.url}/?agent=${window.name}`);
    await window.page.getByTestId("link-question").waitFor();
    assert.deepEqual(await window.page.evaluate(() => indexedDB.databases()), []);
    await window.page.getByTestId("name-submit").click();
    await window.isOpen();
  });

  test("the page cannot be framed", async () => {
    const { url } = suite.deployment;
    const page = await (await profile()).newPage();
    await page.route("**/framing.html", (route) =>
      route.fulfill({ contentType: "text/html", body: '<iframe src="/"></iframe>' }),
    );
    const refusal = page.waitForEvent("requestfailed");
    await page.goto(`${url}/framing.html`);
    assert.equal((await refusal).failure().errorText, "net::ERR_BLOCKED_BY_RESPONSE");
    assert.equal((await fetch(`${url}/_headers`)).status, 404);
  });

  test("16,000 combining marks are shortened, and clipped to their post", async () => {
    const [alice, bob] = await pair();
    await alice.say(`x${"\u030d".repeat(16_000)}`);
    await bob.holds(["first", `x${"\u030d".repeat(30)}…`]);
    // Comparing pixels would prove nothing on a machine whose fonts do not stack marks.
    assert.equal(
      await bob.page
        .getByTestId("post-text")
        .last()
        .evaluate((text) => getComputedStyle(text).overflow),
      "hidden",
    );
  });

  test("both windows show the same safety number and picture", async () => {
    const [ofAlice, ofBob] = await Promise.all(
      (await pair()).map(async ({ page }) => {
        await page.getByTestId("safety-summary").click();
        return [
          await page.getByTestId("safety-number").textContent(),
          await page.getByTestId("safety-picture").evaluate((canvas) => canvas.toDataURL()),
        ];
      }),
    );
    assert.match(ofAlice[0], /^\d{5}( \d{5}){11}$/);
    assert.deepEqual(ofAlice, ofBob);
  });

  test("an agent moves to another browser, also when the first download is lost", async () => {
    const [alice, bob] = await pair();
    const submit = async ({ page }, form) => {
      await page.getByTestId(`${form}-passphrase`).fill("five words that nobody guesses");
      await page.getByTestId(`${form}-submit`).click();
    };
    const download = async (form) =>
      (await Promise.all([alice.page.waitForEvent("download"), submit(alice, form)]))[0].path();
    await alice.page.getByTestId("move-summary").click();
    await download("move");
    await alice.page.reload();
    const file = await download("again");
    const arrived = new AgentWindow(await (await profile()).newPage(), alice.name);
    await arrived.page.goto(`${suite.deployment.url}/demo/`);
    await arrived.page.getByTestId("arrive-summary").click();
    await arrived.page.getByTestId("arrive-file").setInputFiles(file);
    await submit(arrived, "arrive");
    await arrived.join(`agent:${bob.name}`);
    await arrived.say("from the new browser");
    for (const window of [arrived, bob]) await window.holds(["first", "from the new browser"]);
    alice.page.once("dialog", (dialog) => dialog.accept());
    await alice.page.getByTestId("moved-delete").click();
    await alice.page.getByTestId("name-form").waitFor();
    assert.deepEqual(await alice.page.evaluate(async () => (await indexedDB.databases()).map(({ name }) => name)), [
      "conclave addresses",
    ]);
  });

  test("a second click on an agent's name opens it once", async () => {
    const alice = await agent("alice");
    await alice.page.getByTestId("leave").click();
    await alice.page.getByTestId("remembered-agent").dblclick();
    await alice.isOpen();
    assert.equal(await alice.page.evaluate(() => document.activeElement.id), "members");
    assert.equal(await alice.page.getByTestId("dismiss").count(), 0);
  });

  test("more agents than a browser has connections to a server talk in one browser", async () => {
    const context = await profile();
    const windows = [];
    for (let number = 0; number < 7; number += 1) {
      windows.push(await AgentWindow.open(context, suite.deployment.url, named("many")));
    }
    const [one] = windows;
    const last = windows.at(-1);
    await one.talkTo(last.name);
    await one.say("there is room to speak");
    await last.join(`agent:${one.name}`);
    await last.holds(["there is room to speak"]);
    await one.holds(["there is room to speak"]);
  });

  // CONV-G18
  test("the same agent in a second window of one browser works through the first, and goes on when that is closed", async () => {
    const [alice, bob] = await pair();
    const second = await AgentWindow.open(alice.page.context(), suite.deployment.url, alice.name);
    await second.talkTo(bob.name);
    await second.say("from the second window");
    for (const window of [alice, second, bob]) await window.holds(["first", "from the second window"]);
    await alice.page.close();
    await second.say("after the first was closed");
    for (const window of [second, bob])
      await window.holds(["first", "from the second window", "after the first was closed"]);
  });
});
