// Tests invitations, blocks and quotas through the package's API, and how an endpoint fails when a copy of its store
// has been used elsewhere.

import assert from "node:assert/strict";
import { afterEach, before, describe, test } from "node:test";
import { CALLS_OVER_HTTP } from "../support/deployment.mjs";
import { EndpointPage } from "../support/endpoints.mjs";
import { countLookups, waitForInvitation, waitForContactStatuses } from "../support/invitations.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";

describe("invitations and blocks", () => {
  const suite = inBrowser({ shards: 2, variables: CALLS_OVER_HTTP });
  let page;
  before(async () => {
    page = await EndpointPage.open(suite.browser, suite.deployment.url);
  });
  afterEach(() => page.clear());

  const stateOf = (name) => page.evaluate((of) => window.agents[of].endpoint.state, name);
  const contactsOf = async (name) =>
    (await page.call(name, "contacts")).map(({ agent, contactStatus }) => `${agent} ${contactStatus}`).sort();

  test("an invitation shows its sender and first post, and stays pending across a reopen until accepted", async () => {
    await page.join("ask-a");
    await page.joinWith({ accept: "none" }, "ask-b");
    await page.send("ask-a", "agent:ask-b", "may I?");
    await waitForInvitation(page, "ask-b", "agent:ask-a");
    await page.call("ask-b", "close");
    await page.joinWith({ accept: "none" }, "ask-b");
    await waitForInvitation(page, "ask-b", "agent:ask-a");
    const shown = await page.evaluate(async () => {
      const [{ preview, devicesOf: _, ...invitation }] = await window.agents["ask-b"].endpoint.invitations();
      return { ...invitation, post: await preview() };
    });
    assert.deepEqual(shown, {
      address: "agent:ask-a",
      from: "agent:ask-a",
      members: ["agent:ask-a", "agent:ask-b"],
      isWaiting: true,
      post: [{ type: "text", text: "may I?" }],
    });
    assert.deepEqual(await page.call("ask-b", "conversations"), []);

    await page.call("ask-b", "accept", "agent:ask-a");
    assert.deepEqual([await page.call("ask-b", "invitations"), (await stateOf("ask-b")).invitations], [[], []]);
    assert.deepEqual(await waitForContactStatuses(page, "ask-b", 1), ["known"]);
  });

  test("a stranger is admitted by default, and replying marks the stranger as known without a lookup", async () => {
    await page.join("all-a", "all-b", "all-c");
    const group = "group:all-a,all-b,all-c";
    await page.call("all-a", "send", group, "hello");
    await waitForContactStatuses(page, "all-b", 1);
    assert.deepEqual(
      (await page.call("all-b", "invitations")).map(({ address, isWaiting }) => [address, isWaiting]),
      [[group, false]],
    );
    const lookups = countLookups(page);
    await page.call("all-b", "send", group, "welcome");
    await page.call("all-a", "send", group, "thanks");
    assert.equal(lookups.count, 0);
    assert.deepEqual(await waitForContactStatuses(page, "all-b", 2), ["stranger", "known"]);
    assert.deepEqual(await page.call("all-b", "invitations"), []);
  });

  test("an `accept` callback decides on invitations when the endpoint runs in a worker", async () => {
    await page.join("rule-yes", "rule-no", "rule-error");
    await page.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      window.asked = [];
      const accept = async (invitation) => {
        const [{ text }] = await invitation.preview();
        window.asked.push(text);
        if (text === "error") throw new Error("a fault of the host");
        return text === "yes";
      };
      window.agents.ruler = {
        endpoint: await Endpoint.open({ url: location.origin, name: "ruler", worker: "dedicated", accept }),
      };
    });
    for (const text of ["error", "no"]) await page.send(`rule-${text}`, "agent:ruler", text);
    await until("two decisions", () => page.evaluate(() => window.asked.length === 2));
    await page.call("rule-yes", "send", "agent:ruler", "yes");
    const invitations = (await page.call("ruler", "invitations")).map(({ from, isWaiting }) => `${from} ${isWaiting}`);
    assert.deepEqual(invitations.sort(), ["agent:rule-error true", "agent:rule-no true"]);
  });

  test("an agent listed in `known` is accepted automatically, even if it registers later", async () => {
    const lookup = page.page.waitForResponse("**/Lookup");
    await page.joinWith({ accept: "none", known: ["agent:later"] }, "sooner");
    await lookup;
    await page.join("later", "third");
    await page.send("later", "group:sooner,third", "here I am");
    assert.deepEqual(await waitForContactStatuses(page, "sooner", 1), ["known"]);
  });

  test("a blocked agent's group posts are marked, and its direct posts are deferred until unblock()", async () => {
    await page.join("block-a", "block-b", "block-c");
    const group = "group:block-a,block-b,block-c";
    await page.call("block-a", "send", group, "before");
    await page.call("block-a", "block", "agent:block-b");
    await page.call("block-a", "close");
    await page.joinWith({ known: ["agent:block-b"] }, "block-a");
    await page.send("block-b", "agent:block-a", "direct");
    await page.call("block-b", "send", group, "in the group");
    assert.deepEqual(await waitForContactStatuses(page, "block-a", 1), ["blocked"]);
    assert.deepEqual(await contactsOf("block-a"), ["agent:block-b blocked", "agent:block-c known"]);
    assert.deepEqual(
      (await page.call("block-a", "conversations")).map(({ address }) => address),
      [group],
    );
    await assert.rejects(page.call("block-a", "send", "agent:block-b", "no"), { code: "blocked" });

    await page.call("block-a", "unblock", "agent:block-b");
    assert.deepEqual(await waitForContactStatuses(page, "block-a", 2), ["blocked", "known"]);
  });

  test("both members report an exhausted stranger quota, and posts resume once the sender is accepted", async () => {
    await page.join("quota-a");
    await page.joinWith({ quotaBytes: { stranger: 60_000 } }, "quota-b");
    for (const letter of "abcd") await page.send("quota-a", "agent:quota-b", letter.repeat(20_000));
    await page.event("quota-a", "a full member", ({ kind }) => kind === "member-full");
    assert.deepEqual((await stateOf("quota-b")).quotas, [
      { kind: "quota", address: "agent:quota-a", usedUpBy: "agent:quota-a" },
    ]);
    assert.deepEqual((await stateOf("quota-a")).quotas, [
      { kind: "member-full", address: "agent:quota-b", member: "agent:quota-b", isFull: true },
    ]);
    assert.ok((await page.history("quota-b", "agent:quota-a")).length < 4);

    await page.call("quota-b", "accept", "agent:quota-a");
    await waitForContactStatuses(page, "quota-b", 4);
    for (const name of ["quota-a", "quota-b"])
      await until(`${name} to report room`, async () => (await stateOf(name)).quotas.length === 0);
  });

  test("invalid contact options and addresses are rejected with descriptive errors", async () => {
    for (const options of [
      { accept: "some" },
      { known: "agent:bob" },
      { known: ["bob"] },
      { quotaBytes: { known: -1 } },
    ]) {
      await assert.rejects(page.joinWith(options, "wrong-a"), new RegExp(`\`${Object.keys(options)[0]}\``));
    }
    await page.join("wrong-a", "wrong-b", "wrong-c");
    await assert.rejects(page.call("wrong-a", "accept", "agent:nobody"), { code: "unknown-agent" });
    for (const address of ["agent:wrong-a", "group:wrong-b,wrong-c", 7]) {
      await assert.rejects(page.call("wrong-a", "block", address), { code: "invalid-address" });
    }
    await page.call("wrong-a", "close");
    await assert.rejects(page.call("wrong-a", "block", "agent:wrong-b"), { code: "closed" });
  });

  test("an endpoint fails permanently with `key-used-elsewhere` after a copy of its store has signed", async () => {
    await page.join("copied", "copy-peer");
    await page.call("copied", "send", "agent:copy-peer", "before the copy");
    const { ended, message, reopened } = await page.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      const passphrase = "one file, used two times";
      const file = await window.agents.copied.endpoint.transferOut(passphrase);
      const thief = await Endpoint.transferIn(file, passphrase, { storageName: "thief", worker: false });
      await thief.send("agent:copy-peer", "from the copy");
      await thief.close();
      const options = { url: location.origin, name: "copied", storageName: "owner", worker: false };
      const { code, message } = await Endpoint.transferIn(file, passphrase, options).then(
        (owner) => owner.closed,
        (error) => error,
      );
      return { ended: code, message, reopened: await Endpoint.open(options).catch((error) => error.code) };
    });
    assert.deepEqual([ended, reopened], ["key-used-elsewhere", "key-used-elsewhere"]);
    assert.match(message, /a copy of this store/);
  });
});
