// Who is in a conversation: its address, whether this device is a member, when it has ended, and for whom it waits.

import assert from "node:assert/strict";
import { test } from "node:test";
import { addressesOf, membersOf, parseAddress } from "./address.ts";
import { waitOf } from "./awaited.ts";
import { checkMembership, endingOf } from "./membership.ts";
import { withContext } from "../../rules/content/context.ts";

const OWN = "agent:own";
const formsOf = (address) => addressesOf(parseAddress(address, OWN), OWN);
const groupOf = (count) => `group:${Array.from({ length: count }, (_, at) => `name-${at}`)}`;
const member = (name, user, device = "ok") => ({ agent: `agent:${name}`, user: user && `user:${user}`, device });

test("every way to write a conversation gives the same two addresses", () => {
  for (const address of ["agent:bob", "group:bob", "group:own,bob"])
    assert.deepEqual(formsOf(address), { address: "agent:bob", sharedAddress: "group:bob,own" });
  for (const address of ["group:zoe,bob", "group:zoe,own,bob"])
    assert.deepEqual(formsOf(address), { address: "group:bob,own,zoe", sharedAddress: "group:bob,own,zoe" });
  assert.equal(membersOf(parseAddress(groupOf(31), OWN), OWN).length, 32);
});

test("an invalid address is refused with its fault", () => {
  for (const [address, message] of [
    ["user:ann", /"user:ann" is not the address of a conversation.*addressWith/],
    ["room:eyJ9", /"room:eyJ9" is not the address/],
    [{ with: ["user:ann"] }, /type object/],
    ["agent:ann,ben", /is not the address/],
    [OWN, /besides yourself/],
    ["group:own", /besides yourself/],
    [groupOf(32), /at most 32 members, and not 33/],
    ["group:bob,", /"" is not an agent's name/],
    ["group:bob,zoe,bob", /names bob twice/],
  ])
    assert.throws(() => parseAddress(address, OWN), { code: "invalid-address", message });
});

test("a device is no member of a group that names another device of its user in its place", () => {
  const viewer = { address: "agent:phone", user: "user:ann" };
  const own = [member("laptop", "ann"), member("phone", "ann")];
  const members = [member("desk", "ben"), ...own];
  assert.throws(() => checkMembership("group:desk,laptop", members, viewer), {
    code: "not-a-member",
    message: /agent:laptop/,
  });
  checkMembership("group:desk,laptop,phone", members, viewer);
  checkMembership("group:desk", [member("desk", "ben"), member("phone", "ann")], viewer);
  for (const address of ["agent:laptop", "group:laptop,phone"])
    assert.throws(() => checkMembership(address, own, viewer), { code: "invalid-address", message: /user:ann/ });
  checkMembership("group:bob", [member("bob"), member("own")], { address: OWN, user: undefined });
});

test("a conversation that has begun bears as many retired members as its quorum leaves out, and a new one none", () => {
  const ending = (size, retired, posts) => {
    const others = Array.from({ length: size - 1 }, (_, at) =>
      member(`d${at}`, `u${at}`, at < retired ? "retired" : "ok"),
    );
    return endingOf([member("own"), ...others], OWN, posts);
  };
  for (const [size, borne] of [
    [2, 0],
    [3, 0],
    [4, 1],
    [7, 2],
    [32, 10],
  ]) {
    assert.equal(ending(size, borne, 1), undefined);
    assert.equal(ending(size, borne + 1, 1).code, "certification-unavailable");
    assert.equal(ending(size, 0, 0), undefined);
    assert.match(ending(size, 1, 0).message, /agent:d0 of user:u0 is retired/);
  }
  const four = [member("own", "ann", "retired"), member("a"), member("b"), member("c")];
  assert.equal(endingOf(four, OWN, 1).code, "device-retired");
  assert.equal(endingOf([member("own"), member("a", "ann", "suspended")], OWN, 1), undefined);
});

const NOW = 1_800_000_000_000;

function wait(posts, more = {}) {
  const pending = posts.map(({ ageMs = 5_000, author = OWN, signedBy = [], storedBy = [], stage }) => {
    return { author, stage, signedBy, storedBy, content: withContext("hi", { at: NOW - ageMs, after: null }) };
  });
  const members = ["own", "ann", "ben", "cem"].map((name) => member(name));
  return waitOf({ own: OWN, members, pending, missing: [], grownAt: -Infinity, now: NOW, ...more });
}

test("members are awaited when a post that has left is five seconds old", () => {
  assert.deepEqual(wait([{ stage: "sent", ageMs: 1_000 }]), { awaited: [], changesInMs: 4_000 });
  assert.deepEqual(wait([{ stage: "recorded" }]), { awaited: [], changesInMs: Infinity });
  assert.deepEqual(wait([{ stage: "sent" }]), {
    awaited: ["agent:ann", "agent:ben", "agent:cem"],
    changesInMs: Infinity,
  });
});

test("nobody is awaited while a backlog of old posts is being certified", () => {
  assert.deepEqual(wait([{ stage: "sent" }], { grownAt: NOW - 1_000 }), { awaited: [], changesInMs: 4_000 });
  assert.equal(wait([{ stage: "sent" }], { grownAt: NOW - 5_000 }).awaited.length, 3);
});

test("the awaited members are those who must take the next step of the next post", () => {
  const signedBy = [OWN, "agent:ann"];
  assert.deepEqual(wait([{ stage: "sent", author: "agent:ben" }]).awaited, ["agent:ben"]);
  assert.deepEqual(wait([{ stage: "sent" }, { stage: "proposed", signedBy }]).awaited, ["agent:ben", "agent:cem"]);
  assert.deepEqual(wait([{ stage: "stored", signedBy, storedBy: ["agent:cem"] }]).awaited, ["agent:ann", "agent:ben"]);
  assert.deepEqual(wait([], { missing: [OWN, "agent:cem"] }).awaited, ["agent:cem"]);
});

test("nobody waits for a retired member, or for its post", () => {
  const members = [member("own"), member("ann", "ann", "retired"), member("ben"), member("cem")];
  assert.deepEqual(wait([{ stage: "sent", author: "agent:ann" }], { members, missing: ["agent:ann"] }).awaited, []);
  assert.deepEqual(wait([{ stage: "proposed", signedBy: [OWN] }], { members }).awaited, ["agent:ben", "agent:cem"]);
});
