// Tests the demo with more than two agents: strangers, a group, and many agents in one browser.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { AgentWindow } from "../support/browser.mjs";
import { demoHelpers } from "../support/demo.mjs";
import { inBrowser } from "../support/suite.mjs";

describe("the demo with many agents", () => {
  const suite = inBrowser();
  const { named, profile, agent, pair } = demoHelpers(suite);

  test("a conversation from a stranger appears as an invitation that can be blocked or accepted", async () => {
    const [alice, bob] = await pair();
    const notices = bob.page.locator(".conclave-notices");
    const choose = (name) => notices.getByRole("button", { name, exact: true }).click();
    await choose("Block");
    await notices.getByText("You have blocked this contact on this device.").waitFor();
    await bob.page.locator('[role="log"]:focus').waitFor();
    assert.equal(await bob.field.count(), 0);
    await alice.say("second");
    await choose("Unblock");
    await bob.holds(["first", "second"]);

    const carol = await agent("carol");
    await carol.talkTo(bob.name);
    await carol.say("hello");
    const line = bob.page.locator(".conclave-summary", { hasText: carol.name });
    await line.getByText("Invitation").waitFor();
    assert.match(
      await bob.page.locator(".conclave-summary").first().textContent(),
      /second/,
      "a known agent stays on top",
    );
    await bob.page.getByRole("button", { name: "1 invitation", exact: true }).click();
    await bob.page.keyboard.press("Enter");
    await notices.getByText(`${carol.name} wants to talk.`).waitFor();
    await choose("Accept");
    await line.getByText("Invitation").waitFor({ state: "hidden" });
    await bob.holds(["hello"]);

    // The open conversation takes no input while another is being looked up.
    await bob.page.getByTestId("members-input").fill("nobody");
    const isInert = await bob.page.getByTestId("members-form").evaluate((form) => {
      form.requestSubmit();
      return document.querySelector("#posts-pane").inert;
    });
    assert.equal(isInert, true);
    await bob.page.getByText("There is no one called nobody.").waitFor();
    await bob.field.click();
  });

  // CONV-A01, CONV-A08, CONV-E13
  test("all four members of a group can post and see the same history", async () => {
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

  test("agents can exchange posts when one browser runs more of them than its connection limit", async () => {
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
});
