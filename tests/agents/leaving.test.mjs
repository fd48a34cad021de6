// A post can wait for absent members indefinitely. Its author is warned once, and can then leave (decision 0088).

import assert from "node:assert/strict";
import path from "node:path";
import { after, describe, test } from "node:test";
import { conversation, retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { SOON_MS, until } from "../support/until.mjs";
import { loginOf, WITH_USERS } from "../support/users.mjs";

const folder = temporaryFolder();
after(() => folder.remove());

const device = async ({ url }, user) => Endpoint.open({ url, store: ":memory:", credential: await loginOf(user) });
const settle = (endpoint) => endpoint.settled({ quietMs: 0, signal: AbortSignal.timeout(SOON_MS) });

/** Asserts that `settled` and a sign-out each warn once about the post to `address`, and succeed after a restart. */
async function assertLeavesAfterWarning(deployment, user, address) {
  const warning = { code: "delivery-pending", retryable: false, message: new RegExp(`${address}.*never be sent`) };
  {
    await using author = await device(deployment, user);
    await assert.rejects(settle(author), warning);
    await settle(author);
    await assert.rejects(retireDevice(author), warning);
    assert.equal(author.state.connection.isRetired, undefined);
  }
  await using author = await device(deployment, user);
  await settle(author);
  await retireDevice(author);
  await until("the device to be retired", () => author.state.connection.isRetired);
}

// The tests run side by side, because a sign-out waits ten seconds before it warns.
describe("an author is warned once, and can then leave", { concurrency: true }, () => {
  test("if only members who never come can create a new group's secret", async (t) => {
    const deployment = await Deployment.start({ shards: 1, variables: WITH_USERS });
    t.after(() => deployment.stop());
    const users = ["ann", "ben", "cem"];
    const devices = await Promise.all(users.map((user) => device(deployment, user)));
    const group = `group:${devices.map(({ name }) => name).sort()}`;
    // Only the two members with the lowest ids can create the secret. A larger group's certificate lists its signers by
    // id.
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

  for (const when of ["before", "after"])
    test(`if a post from ${when} CONCLAVE_RESTORED waits for an absent partner`, async (t) => {
      const options = { shards: 1, state: path.join(folder.path, when) };
      let deployment = await Deployment.start({ ...options, variables: WITH_USERS });
      t.after(() => deployment.stop());
      const user = `fay-${when}`;
      const partner = await device(deployment, `eve-${when}`);
      const write = async () => {
        await using author = await device(deployment, user);
        await conversation(author, partner.address).send("are you there?");
        await author.untilQuiet({ quietMs: 0 });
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

  test("if the deployment refuses her publishes because her storage budget is used up", async (t) => {
    const deployment = await Deployment.start({ shards: 1, variables: { ...WITH_USERS, CONCLAVE_BUDGET_MIB: 1 } });
    t.after(() => deployment.stop());
    await using author = await device(deployment, "gus");
    await using partner = await device(deployment, "hana");
    await until("the budget to be used up", async () => {
      if (author.state.limits.length > 0) return true;
      await author.send(partner.address, "x".repeat(30_000), { until: "stored" });
    });

    await assert.rejects(retireDevice(author), { code: "delivery-pending", retryable: false });
    await retireDevice(author);
    await until("the device to be retired", () => author.state.connection.isRetired);
  });
});
