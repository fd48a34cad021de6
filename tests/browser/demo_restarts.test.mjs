// Tests that conversations in the demo survive reloads, closed windows, a killed runtime and a move to another browser.
// The tests share one conversation, and each adds its posts to `texts`.

import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { AgentWindow } from "../support/browser.mjs";
import { demoHelpers } from "../support/demo.mjs";
import { scaled } from "../support/scale.mjs";
import { inBrowser } from "../support/suite.mjs";

describe("the demo across restarts", () => {
  const suite = inBrowser();
  const { profile, pair } = demoHelpers(suite);
  let alice, bob;
  before(async () => {
    [alice, bob] = await pair();
  });

  /** The certified posts of the conversation. */
  const texts = ["first"];

  // CONV-N01, CONV-D11, CONV-M04
  test("reloading both windows while a post is pending neither loses nor duplicates posts", async () => {
    for (let round = 0; round < scaled(1); round += 1) {
      texts.push(`round ${round}`);
      await alice.say(`round ${round}`);
      await alice.sees(`round ${round}`);
      await Promise.all([alice.page.reload(), bob.page.reload()]);
      await Promise.all([alice.isOpen(), bob.isOpen()]);
      await alice.holds(texts);
      await bob.holds(texts);
    }
  });

  // CONV-D11
  test("a post sent while the recipient's window is closed is certified when the window reopens", async () => {
    const url = bob.page.url();
    await bob.page.close();
    await alice.say("are you there?");
    await alice.sees("are you there?");
    await alice.reload();
    await alice.sees("are you there?");
    assert.deepEqual(
      (await alice.posts()).map(({ stage }) => stage === "certified"),
      [...texts.map(() => true), false],
    );
    bob = new AgentWindow(await bob.page.context().newPage(), bob.name);
    await bob.page.goto(url);
    await bob.isOpen();
    texts.push("are you there?");
    await alice.holds(texts);
    await bob.holds(texts);
  });

  // CONV-H12, API-224
  test("killing the runtime while a post is pending neither loses nor duplicates posts", async () => {
    for (let round = 0; round < scaled(1); round += 1) {
      const text = `before kill ${round}`;
      await alice.say(text);
      await alice.sees(text);
      await suite.deployment.killRuntime();
      texts.push(text);
      await alice.holds(texts);
      await bob.holds(texts);
    }
    await bob.say("after the kills");
    texts.push("after the kills");
    await alice.holds(texts);
    await bob.holds(texts);
  });

  // CONV-N01, CONV-H12
  test("killing the runtime while both pages reload neither loses nor duplicates posts", async () => {
    await alice.say("through everything");
    await alice.sees("through everything");
    const killed = suite.deployment.killRuntime();
    await Promise.all([alice, bob].map((window) => window.reloadWhile(killed)));
    texts.push("through everything");
    await alice.holds(texts);
    await bob.holds(texts);
  });

  // CONV-G18
  test("a second window shares the first window's agent and keeps working after the first closes", async () => {
    const second = await AgentWindow.open(alice.page.context(), suite.deployment.url, alice.name);
    await second.talkTo(bob.name);
    await second.say("from the second window");
    texts.push("from the second window");
    for (const window of [alice, second, bob]) await window.holds(texts);
    await alice.page.close();
    alice = second;
    await second.say("after the first was closed");
    texts.push("after the first was closed");
    for (const window of [second, bob]) await window.holds(texts);
  });

  // This test must run last, because it moves Alice out of the original browser profile.
  test("an agent can be moved to another browser, even if the first downloaded file is lost", async () => {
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
    texts.push("from the new browser");
    for (const window of [arrived, bob]) await window.holds(texts);
    alice.page.once("dialog", (dialog) => dialog.accept());
    await alice.page.getByTestId("moved-delete").click();
    await alice.page.getByTestId("name-form").waitFor();
    assert.deepEqual(await alice.page.evaluate(async () => (await indexedDB.databases()).map(({ name }) => name)), [
      "conclave addresses",
    ]);
  });
});
