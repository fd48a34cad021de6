// Tests the `readOnly` option, which lets a user who has signed out read their own store.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import { conversation, conversations, retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint, readFiles } from "../../target/client-package/dist/node.js";
import { verify } from "../../target/client-package/dist/verify.js";
import { setUpParties } from "../support/parties.mjs";
import { until } from "../support/until.mjs";

const { program, device, placeOf } = setUpParties();

async function read(t, store, options) {
  const endpoint = await Endpoint.open({ ...placeOf(store), readOnly: true, ...options });
  t.after(endpoint.close);
  return endpoint;
}

test("a signed-out user can read conversations and files with `readOnly` without changing the store", async (t) => {
  const shop = await program(t, "shop");
  const ann = await device(t, "ann");
  const content = [await shop.attach(new File(["3 chairs"], "order.txt"))];
  const [file] = readFiles(content);
  await shop.send(ann.address, content);
  await ann.download(file);
  await ann.send(shop.address, "Thanks");
  await Promise.all([shop.close(), ann.close()]);
  const { store } = placeOf("ann-laptop");
  await assert.rejects(Endpoint.open({ ...placeOf("ann-laptop"), user: ann.user }), { code: "unauthenticated" });
  const before = fs.readFileSync(store);

  const warnings = [];
  const reader = await read(t, "ann-laptop", { user: ann.user, logger: { warn: (line) => warnings.push(line) } });
  assert.partialDeepStrictEqual(reader.state.connection, { state: "offline", reason: "read-only" });
  assert.deepEqual(
    (await conversations(reader).load()).conversations.map(({ address }) => address),
    [shop.address],
  );
  assert.ok((await conversation(reader, shop.address).load()).rows.some(({ text }) => text === "Thanks"));
  assert.equal(await (await reader.download(file)).text(), "3 chairs");
  const exported = await reader.export(shop.address);
  assert.match(exported.missing.join(), /no ending/);
  assert.equal((await verify(exported, await reader.registryKey())).posts.length, 2);
  await reader.close();
  assert.deepEqual(warnings, []);
  assert.ok(fs.readFileSync(store).equals(before));
});

test("`readOnly` shows a hidden group, because it could not be unhidden", async (t) => {
  const [ann, ben, cem] = await Promise.all(["ann", "ben", "cem"].map((name) => program(t, `hiding-${name}`)));
  const group = `group:${[ann.name, ben.name, cem.name]}`;
  await ann.send(group, "hello");
  await conversation(ann, group).hide();
  await ann.close();
  const reader = await read(t, ann.name, { name: ann.name });
  assert.partialDeepStrictEqual(await conversation(reader, group).load(), {
    isHidden: false,
    rows: [{ text: "hello" }],
  });
  assert.equal((await conversations(reader).load()).conversations.length, 1);
});

test("`readOnly` reads a retired device's open store offline, and rejects calls that write or sign", async (t) => {
  const desk = await program(t, "desk");
  const ben = await device(t, "ben");
  const phone = await device(t, "ben", "phone");
  await desk.send(ben.address, "hello");
  await until("the post", async () => (await ben.history(desk.address)).total === 1);
  await retireDevice(phone, ben.address);
  const fetch = t.mock.fn(() => assert.fail("a call"));
  const reader = await read(t, "ben-laptop", { user: ben.user, fetch });
  const talk = conversation(reader, desk.address);
  assert.equal((await talk.load()).rows[0].text, "hello");
  const rejected = [
    () => reader.send(desk.address, "more"),
    () => talk.send("more"),
    () => talk.markRead(),
    () => reader.values.put("draft", 1),
    () => reader.block(desk.address),
    () => reader.attach(new Blob(["file"])),
    () => reader.export(desk.address, { ending: true }),
    async () => (await read(t, "desk", { name: "desk" })).transferOut("a long passphrase"),
    () => reader.settled(),
  ];
  for (const call of rejected)
    await assert.rejects(call, { code: "permission-denied", message: /read-only/ }, `${call}`);
  await assert.rejects(reader.isRegistered("agent:nobody"), { code: "network-unavailable", message: /read-only/ });
  assert.equal(fetch.mock.callCount(), 0);
});

test("`readOnly` requires the store's `user` or `name`, and does not create a missing store", async (t) => {
  await (await device(t, "cem")).close();
  await assert.rejects(read(t, "cem-laptop", {}), { code: "invalid-options", message: /`user` or `name`/ });
  await assert.rejects(read(t, "cem-laptop", { user: "user:dan" }), { code: "wrong-store" });
  await assert.rejects(read(t, "dan-laptop", { user: "user:dan" }), { code: "not-found" });
  assert.equal(fs.existsSync(placeOf("dan-laptop").store), false);
});
