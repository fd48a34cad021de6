// Tests how `settled`, `close` and retiring treat a post that has not been published yet (decision 0088). Two
// endpoints of the same user simulate two tabs.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { conversation, retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { verify } from "../../target/client-package/dist/verify.js";
import { DELAYED_LINK } from "../support/deployment.mjs";
import { Machine } from "../support/machine.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const AT_ONCE = { quietMs: 0 };

const machine = new Machine();
before(() => machine.start({ ...WITH_USERS, CONCLAVE_FILES_ENABLED: "true" }, DELAYED_LINK));
after(() => machine.stop());

const open = (options) => Endpoint.open({ url: machine.url, store: ":memory:", ...options });
const device = async (user, options) => open({ credential: await loginToken(user), ...options });
const program = (name) => open({ name, credential: PROGRAM_KEY });
const idOf = ({ agentId }) => Buffer.from(agentId.slice("agt_".length), "base64url");

const untilRead = (reader, address, text) =>
  until(`"${text}"`, async () => (await conversation(reader, address).load()).rows.some((row) => row.text === text));

/**
 * Opens a tab for `user` and sends a post with a file. The upload blocks until `release` is called, optionally with the
 * response to return.
 */
async function uploading(user, to) {
  const begun = Promise.withResolvers();
  const released = Promise.withResolvers();
  const tab = await device(user, {
    async fetch(url, init) {
      if (init.method !== "PUT") return fetch(url, init);
      begun.resolve();
      return (await released.promise) ?? fetch(url, init);
    },
  });
  await tab.send(to, "hello");
  await conversation(tab, to).send("the order", { files: [new File(["%PDF"], "order.pdf")] });
  await begun.promise;
  return { tab, release: released.resolve, [Symbol.asyncDispose]: tab.close };
}

for (const [name, leave] of Object.entries({
  settled: (tab) => tab.settled(AT_ONCE),
  retireDevice,
  close: (tab) => tab.close(),
})) {
  test(`\`${name}\` waits for a post whose file is being uploaded`, async () => {
    await using reader = await program(`reader-${name.toLowerCase()}`);
    await using upload = await uploading(name, reader.address);
    const left = leave(upload.tab).then(upload.tab.close);
    // Wait for one round trip, by which time `leave` would have proceeded if it ignored the pending post.
    await reader.isRegistered("agent:nobody");
    upload.release();
    await left;
    await untilRead(reader, upload.tab.address, "the order");
  });
}

test("retiring warns if a pending upload is rejected, and succeeds when retried", async () => {
  await using reader = await program("refused-reader");
  await using upload = await uploading("refused", reader.address);
  const retired = retireDevice(upload.tab);
  await new Promise(setImmediate);
  upload.release(new Response(null, { status: 403 }));
  await assert.rejects(retired, { code: "delivery-pending", message: /will never be sent/ });
  await retireDevice(upload.tab);
});

test("another tab's upload delays or fails a retirement", async () => {
  await using reader = await program("tabs-reader");
  await using upload = await uploading("tabs", reader.address);
  await using leaver = await device("tabs");
  await assert.rejects(retireDevice(leaver), { code: "delivery-pending", retryable: true });

  const retired = retireDevice(leaver);
  upload.release();
  await retired;
  await untilRead(reader, leaver.address, "the order");
});

test("the next store owner finishes an upload, and a retirement waits for it", async () => {
  await using reader = await program("heir-reader");
  await using upload = await uploading("heir", reader.address);
  await using leaver = await device("heir");
  await upload.tab.close();
  await retireDevice(leaver);
  await untilRead(reader, leaver.address, "the order");
});

test("an attached tab stores its pending sends before it closes", async () => {
  await using reader = await program("guests-reader");
  await using owner = await program("guest");
  const tab = await program("guest");
  await Promise.allSettled([tab.send(reader.address, "last words"), tab.close()]);
  assert.equal((await owner.conversations()).length, 1);
  await untilRead(reader, owner.address, "last words");
});

test("`settled` does not wait for a duplicate `sendOnce` to be certified", async () => {
  const away = await program("away");
  await away.close();
  await using author = await program("repeater");
  const sends = Promise.allSettled([1, 2].map(() => author.sendOnce(away.address, "key", "hello")));
  await author.settled({ ...AT_ONCE, signal: AbortSignal.timeout(DEFAULT_DEADLINE_MS) });
  await author.close();
  for (const { reason } of await sends) assert.equal(reason.code, "delivery-pending");
});

test("`sendOnce` fails with `delivery-pending` if its post is stored while the tab closes", async () => {
  const away = await program("absent");
  await away.close();
  await using owner = await program("hasty");
  const tab = await program("hasty");
  await Promise.all([
    assert.rejects(tab.sendOnce(away.address, "key", "hello"), { code: "delivery-pending" }),
    tab.close(),
  ]);
  assert.ok(await owner.findSent(away.address, "key"));
});

test("`settled` fails with `delivery-pending` while a group's first post awaits the topic secret", async () => {
  const names = ["ann", "ben", "cem"];
  const agents = await Promise.all(names.map(program));
  // Only the two members with the lowest ids can compute the topic's secret. Read the members' ids from the export of
  // another group.
  await using fourth = await program("dan");
  const group = `group:${names}`;
  await fourth.send(group, "hello");
  const { members } = await verify(await fourth.export(group), await fourth.registryKey());
  const [first, , last] = members
    .toSorted((one, other) => Buffer.compare(idOf(one), idOf(other)))
    .flatMap(({ agent }) => agents.filter(({ address }) => address === agent));
  await Promise.all(agents.map((agent) => agent.close()));

  await using author = await program(last.name);
  await conversation(author, group).send("anybody there?");
  await assert.rejects(author.settled(AT_ONCE), { code: "delivery-pending", message: new RegExp(group) });

  await using back = await program(first.name);
  await untilRead(back, group, "anybody there?");
  await author.settled(AT_ONCE);
});
