// Tests how members and a subject become a thread's address.

import assert from "node:assert/strict";
import { test } from "node:test";
import { nameOf, parseAddress } from "../../target/client-package/dist/rules/threads/address.js";

const parsedBy = (user, target) => parseAddress(target, "agent:laptop", user);
const parsed = (target) => parsedBy("user:ann", target);
const encoded = (name) => `thread:${Buffer.from(JSON.stringify(name)).toString("base64url")}`;
const users = (length) => Array.from({ length }, (_, number) => `user:${number}`);

test("every member finds the same address, which has the members and the subject", () => {
  const [members, subject] = [["agent:notary", "user:ann", "user:auth0|5f,7c"], "Büro 😀"];
  const address = parsed({ with: [members[2], members[0]], subject });
  assert.equal(address, encoded({ members, subject }));
  assert.equal(parsedBy(members[2], { with: [...members, ...members], subject }), address);
  assert.equal(parseAddress({ with: members.slice(1), subject }, members[0], undefined), address);
  assert.equal(parsed(encoded({ subject, members })), address);
  assert.deepEqual(nameOf(address, "user:ann"), { members, subject });
});

test("two members without a subject have the other's address", () => {
  const name = { members: ["user:ann", "user:ben"], subject: null };
  for (const target of ["user:ben", { with: ["user:ben"] }, { with: name.members, subject: null }, encoded(name)])
    assert.equal(parsed(target), "user:ben");
  assert.deepEqual(nameOf("user:ben", "user:ann"), name);
  assert.match(parsed({ with: ["user:ben"], subject: "deal" }), /^thread:/);
});

test("a group, two programs and a single device are plain conversations", () => {
  assert.equal(parsedBy(undefined, { with: ["agent:shop"] }), "agent:shop");
  assert.equal(nameOf("agent:shop", "agent:laptop"), undefined);
  for (const address of ["group:ben,cem,laptop", `agent:u-${"a".repeat(26)}`])
    assert.deepEqual([parsed(address), nameOf(address, "user:ann")], [address, undefined]);
  assert.deepEqual(nameOf("agent:shop", "user:ann"), { members: ["agent:shop", "user:ann"], subject: null });
});

test("a thread has 2 to 8 members, among them the reader, and a subject of 1 to 128 bytes", () => {
  assert.match(parsed({ with: users(7), subject: "é".repeat(64) }), /^thread:/);
  for (const target of [
    ...[users(8), [], ["user:ann"], "user:ben", ["ben"], [7], ["group:ben,cem"]].map((others) => ({ with: others })),
    ...[`${"é".repeat(64)}e`, "", "\ud800", 7].map((subject) => ({ with: ["user:ben"], subject })),
    { with: ["user:ben", `agent:u-${"a".repeat(26)}`] },
    { with: ["user:ben"], subjct: "deal" },
    encoded({ members: users(3), subject: null }),
    ...["user:ann", "thread:", "thread:%", encoded(null), null, undefined],
  ])
    assert.throws(() => parsed(target), { code: "invalid-address" }, JSON.stringify(target));
  assert.throws(() => parsed({ with: ["bob@example.org"] }), /`user:ID` or `agent:NAME`/);
});
