// Tests endpoints against attacks by a stranger who knows the deployment's URL and every agent card.

import assert from "node:assert/strict";
import { afterEach, before, describe, test } from "node:test";
import { registerAgent } from "../support/agents.mjs";
import * as fillInvitations from "../support/attacks/fill_invitations.mjs";
import * as findConversations from "../support/attacks/find_conversations.mjs";
import * as forgeInvitations from "../support/attacks/forge_invitations.mjs";
import * as writeJunk from "../support/attacks/write_junk.mjs";
import { connect } from "../support/clients.mjs";
import { CALLS_OVER_HTTP } from "../support/deployment.mjs";
import { EndpointPage } from "../support/endpoints.mjs";
import { directKeys, firstMessage, sortMembers, lookUp, memberFromCard } from "../support/private_topics.mjs";
import {
  commitCount,
  countLookups,
  inviteAndWait,
  waitForInvitation,
  waitForContactStatuses,
} from "../support/invitations.mjs";
import { storesInPage } from "../support/stores.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";
import { decode } from "../support/wire.mjs";

describe("private conversations", () => {
  const suite = inBrowser({ shards: 2, variables: CALLS_OVER_HTTP });
  let page;
  let url;
  before(async () => {
    ({ url } = suite.deployment);
    page = await EndpointPage.open(suite.browser, url);
  });
  afterEach(() => page.clear());

  /** Opens the named agents and returns their public data from the Registry. */
  async function join(options, ...names) {
    await page.joinWith(options, ...names);
    return Promise.all(names.map((name) => lookUp(url, name)));
  }

  test("a stranger cannot discover conversations or invitations other than its own", async () => {
    const members = await join({}, "find-a", "find-b", "find-c");
    await page.call("find-a", "send", "agent:find-b", "direct");
    await page.call("find-c", "send", "group:find-a,find-b", "group");
    const stranger = await registerAgent(url, "finder");
    assert.deepEqual(await findConversations.attack({ url, stranger, members }), { found: 0, refused: 12 });

    // As a control, check that the same search succeeds for a member, which shows that the attack derives topics
    // correctly.
    await page.send("find-a", "agent:finder", "yes");
    const { topic, open } = directKeys(stranger, members[0]);
    const { envelope } = await until(
      "the proposal",
      async () => (await connect(url).query.query({ queries: [{ topic }] })).envelopes[0],
    );
    assert.deepEqual(Object.keys(firstMessage(open(envelope.payload.value.data))), ["payload", "signatures"]);
    assert.equal(
      (await findConversations.attack({ url, stranger, members: [members[0], memberFromCard(stranger.card)] })).found,
      2,
    );
  });

  test("members do not receive junk envelopes published by a stranger", async () => {
    const frames = writeJunk.countFrames(page.page);
    const members = await join({}, "junk-a", "junk-b");
    await page.call("junk-a", "send", "agent:junk-b", "before");
    await writeJunk.attack({ url, stranger: await registerAgent(url, "junker"), members });
    await page.call("junk-b", "send", "agent:junk-a", "after");
    assert.equal(frames.junk, 0);

    await page.call("junk-a", "accept", "agent:junker");
    await until("the junk of an accepted agent, which shows that junk is counted", () => frames.junk > 0);
  });

  test("a member that floods one conversation does not block other conversations", async () => {
    const [victim] = await join({}, "flood-a", "flood-b");
    const agent = await registerAgent(url, "flooder");
    await writeJunk.attackAsMember({ url, agent, victim, count: 500 });
    await page.call("flood-a", "accept", "agent:flooder");
    await page.call("flood-b", "send", "agent:flood-a", "arrives");
    assert.deepEqual(await waitForContactStatuses(page, "flood-a", 1), ["stranger"]);
  });

  // The engine persists its read position once per 64 rejected invitations. This test sends 60, so it expects no extra
  // commit.
  test("forged invitations cause no extra stored rows, commits or lookups", async () => {
    const [victim] = await join({ accept: "none" }, "forged");
    const [stranger, impersonated, ...honest] = await Promise.all(
      ["forger", "famous", "one", "two", "three"].map((name) => registerAgent(url, name)),
    );
    const lookups = countLookups(page);
    await page.evaluate(storesInPage);
    const counts = async () => {
      const rows = await page.evaluate(async () => {
        const tables = Object.keys((await window.stores.dump("forged")).stores);
        return (await Promise.all(tables.map((table) => window.stores.rows("forged", table)))).flat();
      });
      return [rows.length, await commitCount(page, "forged")];
    };
    const costOf = async (work) => {
      const earlier = await counts();
      await work();
      return (await counts()).map((count, at) => count - earlier[at]);
    };
    await inviteAndWait(page, honest[0], victim);
    const alone = await costOf(() => inviteAndWait(page, honest[1], victim));
    const afterForgeries = await costOf(async () => {
      for (const forgery of Object.keys(forgeInvitations.FORGERIES)) {
        await forgeInvitations.attack({ url, stranger, victim, impersonated, forgery, count: 20 });
      }
      await inviteAndWait(page, honest[2], victim);
    });
    assert.deepEqual(afterForgeries, alone);
    assert.equal(lookups.count, 0);
    assert.deepEqual((await page.call("forged", "invitations")).map(({ from }) => from).sort(), [
      "agent:one",
      "agent:three",
      "agent:two",
    ]);
  });

  test("strangers who fill every invitation slot cannot block a known agent or a new contact", async () => {
    await join({}, "friend", "early", "late");
    const [victim] = await join({ accept: "none", known: ["agent:friend"] }, "full");
    await page.send("early", "agent:full", "before the flood");
    await waitForInvitation(page, "full", "agent:early");
    await fillInvitations.attack({ url, victim, names: 17, each: 16 });
    await page.call("friend", "send", "agent:full", "during the flood");
    await inviteAndWait(page, await registerAgent(url, "last"), victim);
    await page.send("late", "agent:full", "after the flood");
    await waitForInvitation(page, "full", "agent:late");

    const invitations = await page.call("full", "invitations");
    assert.equal(invitations.length, 256);
    assert.equal(await page.evaluate(() => window.agents.full.endpoint.state.invitations.length), 256);
    assert.ok(invitations.some(({ from }) => from === "agent:early"));
    for (const address of ["agent:early", "agent:late"]) await page.call("full", "accept", address);
    assert.deepEqual(await waitForContactStatuses(page, "full", 3), ["known", "known", "known"]);
  });

  // Members 0 and 1 can derive the group's topic themselves, while the others must be sent it.
  for (const places of [
    [0, 1],
    [0, 3],
    [2, 3],
  ]) {
    test(`members ${places.join(" and ")} starting a group concurrently converge on one topic and history`, async () => {
      const names = sortMembers(
        await join({}, ...["a", "b", "c", "d"].map((letter) => `both-${places.join("")}-${letter}`)),
      ).map(({ name }) => name);
      const address = `group:${names.toSorted()}`;
      const writers = new Set();
      const writersOfTopic = new Map();
      const haveBothBegun = Promise.withResolvers();
      await page.page.route("**/Publish", async (route) => {
        const request = route.request();
        const writer = JSON.parse(Buffer.from(request.headers()["conclave-agent"].split(".")[1], "base64url")).card
          .payload;
        for (const { payload } of decode("xmtp.backend.v1.PublishRequest", request.postDataBuffer().subarray(5))
          .envelopes) {
          if (payload.case !== "groupMessage") continue;
          const group = payload.value.data.subarray(5, 21).join();
          writersOfTopic.set(group, (writersOfTopic.get(group) ?? new Set()).add(writer));
        }
        if (writers.add(writer).size === 2) haveBothBegun.resolve();
        await haveBothBegun.promise;
        await route.continue();
      });
      for (const place of places) await page.send(names[place], address, `from ${place}`);
      const histories = await until("two posts at every member", async () => {
        const all = await Promise.all(names.map((name) => page.history(name, address)));
        return all.every((history) => history.length === 2) && all;
      });
      for (const history of histories) assert.deepEqual(history, histories[0]);
      // Ignore topics with at most two writers, because those are direct topics, which can carry an invitation.
      assert.deepEqual(
        [...writersOfTopic.values()].map(({ size }) => size).filter((size) => size > 2),
        [4],
      );
    });
  }
});
