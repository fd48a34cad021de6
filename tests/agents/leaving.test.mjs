// Tests closing an endpoint and retiring its device with a pending post. A post can wait indefinitely for offline
// members, so its author is warned once and can then leave (decision 0088).

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { conversation, retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { loginToken, WITH_USERS } from "../support/users.mjs";
import { watchView } from "../support/views.mjs";
import { waitUntilIdle } from "../support/internals.mjs";

const folder = temporaryFolder();
after(() => folder.remove());

const device = async ({ url }, user, options) =>
  Endpoint.open({ url, store: ":memory:", credential: await loginToken(user), ...options });
const settle = (endpoint) => endpoint.settled({ quietMs: 0, signal: AbortSignal.timeout(DEFAULT_DEADLINE_MS) });

/**
 * Returns a `fetch` that stalls the requests matching `isHeld` until `refuse` is called, and then fails them with
 * status 403.
 */
function holdRequest(isHeld) {
  const started = Promise.withResolvers();
  const rejected = Promise.withResolvers();
  return {
    started: started.promise,
    refuse: rejected.resolve,
    async fetch(url, init) {
      if (!isHeld(url, init)) return fetch(url, init);
      started.resolve();
      await rejected.promise;
      return new Response(null, { status: 403 });
    },
  };
}

/** Asserts that `settled` and a retirement each warn once about the post to `address`, and succeed after a restart. */
async function assertLeavesAfterWarning(deployment, user, address) {
  const warning = { code: "delivery-pending", retryable: false, message: new RegExp(`${address}.*never be sent`) };
  {
    await using author = await device(deployment, user);
    await assert.rejects(settle(author), warning);
    await settle(author);
    await assert.rejects(retireDevice(author), warning);
    assert.notEqual(author.state.connection.reason, "retired");
  }
  await using author = await device(deployment, user);
  await settle(author);
  await retireDevice(author);
  await until("the device to be retired", () => author.state.connection.reason === "retired");
}

// The tests run concurrently, because a retirement waits ten seconds before it warns.
describe("retiring with a pending post", { concurrency: true }, () => {
  test("retirement warns once, then succeeds, if only offline members can create a new group's secret", async (t) => {
    const deployment = await Deployment.start({ shards: 1, variables: WITH_USERS });
    t.after(() => deployment.stop());
    const users = ["ann", "ben", "cem"];
    const devices = await Promise.all(users.map((user) => device(deployment, user)));
    const group = `group:${devices.map(({ name }) => name).sort()}`;
    // Only the two members with the lowest ids can create the secret. To find the order of the ids, use the certificate
    // of a larger group, which lists its signers by id.
    await using outsider = await device(deployment, "dan");
    await outsider.send(group, "hello");
    const [{ actionSigners }] = (await outsider.history(group)).entries;
    const last = actionSigners.findLast(({ agent }) => agent !== outsider.address).agent;
    const index = devices.findIndex(({ address }) => address === last);
    await Promise.all(devices.map((one, at) => at !== index && one.close()));
    await conversation(devices[index], group).send("anybody there?");
    await devices[index].close();

    await assertLeavesAfterWarning(deployment, users[index], group);
  });

  test("retirement sends a post to an offline member and warns once, and the member then sees it as failed", async (t) => {
    const deployment = await Deployment.start({ shards: 1, variables: WITH_USERS });
    t.after(() => deployment.stop());
    await using author = await device(deployment, "kim");
    const away = await device(deployment, "lev");
    await author.send(away.address, "hello");
    await away.close();
    const sending = conversation(author, away.address).send("I cancel my order");
    const warning = { code: "delivery-pending", retryable: false, message: /never be certified/ };
    await Promise.all([sending, assert.rejects(retireDevice(author), warning)]);
    await retireDevice(author);

    await using reader = await device(deployment, "lev");
    const view = watchView(conversation(reader, author.address));
    await view.when(
      "the last post",
      ({ rows }) => rows[1]?.text === "I cancel my order" && rows[1].status === "failed",
    );
  });

  test("retirement warns about a group's first post while one member has not admitted it", async (t) => {
    const deployment = await Deployment.start({ shards: 1, variables: WITH_USERS });
    t.after(() => deployment.stop());
    await using author = await device(deployment, "uma");
    await using first = await device(deployment, "vic");
    await using second = await device(deployment, "wes");
    await using chooser = await device(deployment, "xan", { accept: () => false });
    await conversation(author, `group:${[author, first, second, chooser].map(({ name }) => name)}`).send("shall we?");
    await until("three signatures", () => author.state.posts[0]?.signedBy.length === 3);
    await settle(author);
    const warning = { code: "delivery-pending", retryable: false, message: /never be certified/ };
    await assert.rejects(retireDevice(author), warning);
  });

  for (const when of ["before", "after"])
    test(`retirement warns once, then succeeds, if a post from ${when} a restore waits for an offline member`, async (t) => {
      const options = { shards: 1, state: path.join(folder.path, when) };
      let deployment = await Deployment.start({ ...options, variables: WITH_USERS });
      t.after(() => deployment.stop());
      const user = `fay-${when}`;
      const partner = await device(deployment, `eve-${when}`);
      const write = async () => {
        await using author = await device(deployment, user);
        await conversation(author, partner.address).send("are you there?");
        await waitUntilIdle(author, 0);
      };
      const first = await device(deployment, user);
      await first.send(partner.address, "hello");
      await Promise.all([first.close(), partner.close()]);
      if (when === "before") await write();
      await deployment.stop();
      const { port } = new URL(deployment.url);
      deployment = await Deployment.start({
        ...options,
        port,
        variables: { ...WITH_USERS, CONCLAVE_RESTORED: "once" },
      });
      if (when === "after") await write();

      await assertLeavesAfterWarning(deployment, user, partner.address);
    });

  describe("when the storage budget is exhausted", { concurrency: true }, () => {
    let deployment;
    before(async () => {
      const variables = { ...WITH_USERS, CONCLAVE_BUDGET_MIB: 1, CONCLAVE_FILES_ENABLED: "true" };
      deployment = await Deployment.start({ shards: 1, variables });
    });
    after(() => deployment.stop());

    /** Exhausts the author's storage budget, and asserts that a retirement warns about the blocked posts. */
    async function useUpBudget(author, to) {
      await until("the budget to be used up", async () => {
        if (author.state.limits.length > 0) return true;
        await author.send(to, "x".repeat(30_000), { until: "stored" });
      });
      await assert.rejects(retireDevice(author), { code: "delivery-pending", retryable: false });
    }

    test("retirement keeps failing after its warning while another tab's file is being uploaded", async () => {
      const upload = holdRequest((_, { method }) => method === "PUT");
      await using author = await device(deployment, "gus", { fetch: upload.fetch });
      await using tab = await device(deployment, "gus");
      await using partner = await device(deployment, "hana");
      await author.send(partner.address, "hello");
      await useUpBudget(author, partner.address);
      const view = conversation(tab, partner.address);
      await view.send("", { files: [new File(["%PDF"], "order.pdf")] });
      await upload.started;
      await assert.rejects(retireDevice(author), { code: "delivery-pending", retryable: true });
      await view.removeUnsent((await view.load()).rows.at(-1));
      await retireDevice(author);
    });

    test("retirement keeps failing after its warning while another tab is looking up a recipient", async () => {
      let isHolding = false;
      const lookup = holdRequest((url) => isHolding && url.endsWith("/Lookup"));
      await using author = await device(deployment, "ida", { fetch: lookup.fetch });
      await using tab = await device(deployment, "ida");
      await using partner = await device(deployment, "jon");
      await useUpBudget(author, partner.address);
      isHolding = true;
      const sending = tab.send("agent:nobody", "hello");
      await Promise.race([lookup.started, sending]);
      await assert.rejects(retireDevice(author), { code: "delivery-pending", retryable: true });
      lookup.refuse();
      await assert.rejects(sending);
      await retireDevice(author);
      await until("the device to be retired", () => author.state.connection.reason === "retired");
    });
  });
});
