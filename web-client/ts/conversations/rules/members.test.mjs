// Tests the membership rules: a conversation's address, whether this device is a member, when the conversation has
// ended, and which posts need their author.

import assert from "node:assert/strict";
import { test } from "node:test";
import { toConversationAddresses, membersOf, parseAddress, parseAgentName } from "./address.ts";
import { checkMembership, conversationEndError } from "./membership.ts";
import { isStuckOnRetiredAuthor, postsNeedingAuthor } from "./posts_needing_author.ts";

const OWN = "agent:own";
const formsOf = (address) => toConversationAddresses(parseAddress(address, OWN), OWN);
const groupOf = (count) => `group:${Array.from({ length: count }, (_, at) => `name-${at}`)}`;
const member = (name, user, device = "ok") => ({ agent: `agent:${name}`, user: user && `user:${user}`, device });

test("a typed name is trimmed and converted to lower case, or rejected with advice", () => {
  for (const text of ["mary-ann", "Mary-Ann", " MARY-ANN\u00a0\n"]) assert.equal(parseAgentName(text), "mary-ann");
  for (const text of [
    "",
    " al ",
    "Mary Ann",
    "o'brien",
    "ann+bike",
    "José",
    "ann@example.org",
    "-ann",
    "a".repeat(33),
    null,
  ])
    assert.throws(() => parseAgentName(text), { code: "invalid-address", message: /not a valid name\. Use 3 to 32/ });
});

test("every spelling of a conversation address normalises to the same `address` and `sharedAddress`", () => {
  for (const address of ["agent:bob", "group:bob", "group:own,bob"])
    assert.deepEqual(formsOf(address), { address: "agent:bob", sharedAddress: "group:bob,own" });
  for (const address of ["group:zoe,bob", "group:zoe,own,bob"])
    assert.deepEqual(formsOf(address), { address: "group:bob,own,zoe", sharedAddress: "group:bob,own,zoe" });
  assert.equal(membersOf(parseAddress(groupOf(31), OWN), OWN).length, 32);
});

test("parseAddress() rejects an invalid address with a message that explains the problem", () => {
  for (const [address, message] of [
    ["user:ann", /"user:ann" is not a conversation address.*addressWith/],
    ["room:eyJ9", /"room:eyJ9" is not a conversation address/],
    [{ with: ["user:ann"] }, /type object/],
    ["agent:ann,ben", /is not a conversation address/],
    [OWN, /besides yourself/],
    ["group:own", /besides yourself/],
    [groupOf(32), /at most 32 members, got 33/],
    ["group:bob,", /"" is not a valid agent name/],
    ["group:bob,zoe,bob", /lists bob twice/],
  ])
    assert.throws(() => parseAddress(address, OWN), { code: "invalid-address", message });
});

test("checkMembership() rejects a group that lists only another device of the same user", () => {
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

test("a conversation ends if retirements make a quorum impossible or happen before the first post", () => {
  const ending = (size, retired, posts) => {
    const others = Array.from({ length: size - 1 }, (_, at) =>
      member(`d${at}`, `u${at}`, at < retired ? "retired" : "ok"),
    );
    return conversationEndError([member("own"), ...others], OWN, posts);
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
  assert.equal(conversationEndError(four, OWN, 1).code, "device-retired");
  assert.equal(conversationEndError([member("own"), member("a", "ann", "suspended")], OWN, 1), undefined);
});

/** Returns whether Ben's post blocks the conversation for good. */
const isStuck = (progress, members) => isStuckOnRetiredAuthor([{ author: "agent:ben", progress }], members);
const UNSIGNED = { stage: "proposed", signedBy: [] };
const RETIRED_BEN = member("ben", "ben", "retired");

test("a conversation is stuck on a post that a retired device proposed but never signed", () => {
  assert.equal(isStuck(UNSIGNED, [RETIRED_BEN]), true);
});

for (const [situation, progress, members] of [
  ["the retired author never proposed it", { ...UNSIGNED, stage: "sent" }, [RETIRED_BEN]],
  ["the retired author has signed it", { ...UNSIGNED, signedBy: ["agent:ben"] }, [RETIRED_BEN]],
  ["only another member is retired", UNSIGNED, [member("ben", "ben"), member("cem", "cem", "retired")]],
])
  test(`a conversation is not stuck on a post if ${situation}`, () => {
    assert.equal(isStuck(progress, members), false);
  });

test("a device is asked to stay online only for its own posts that need their author", () => {
  const waiting = { author: OWN, needsAuthor: true };
  const rows = [{ ...waiting, author: "agent:ben" }, { ...waiting, needsAuthor: false }, waiting];
  assert.deepEqual(postsNeedingAuthor(OWN, rows, []), [waiting]);
});
