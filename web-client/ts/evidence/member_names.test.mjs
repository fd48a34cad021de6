// Tests how a report names users and programs, so that none can pose as another.

import assert from "node:assert/strict";
import { test } from "node:test";
import { devicesFinding, userIdRemarks } from "./devices_finding.ts";
import { findLookalikes, formatNames } from "./member_names.ts";

// These values are taken from `crates/crypto/src/user.rs`.
const DANA = {
  agent: "agent:u-aaaqeayeaudaocajbifqydiob4",
  agentId: "agt_AAECAwQFBgcICQoLDA0ODw",
  principalId: "prn_noeWwEfwqCxgsLPcNcukpw",
  issuedAt: "2026-10-01T00:00:00Z",
};
const OTHER = { ...DANA, agent: "agent:u-77777777777777777777777774", agentId: "agt______________________w" };

test("a report distinguishes users from agents, and flags missing, disguised or look-alike user ids", () => {
  const shop = { agent: "agent:shop", agentId: DANA.agentId };
  const names = (...members) => formatNames(members, members);
  assert.equal(names({ ...DANA, user: "user:shop" }, shop), 'shop and user "shop"');
  assert.equal(
    names({ ...DANA, user: "user:a@b" }, { ...OTHER, user: "user:a@b" }),
    "a@b on u-77777777777777777777777774 and a@b on u-aaaqeayeaudaocajbifqydiob4",
  );
  assert.equal(findLookalikes([{ ...DANA, user: "user:bill@x" }, { ...OTHER, user: "user:BiII@x" }, shop]).length, 2);
  const support = (user) => devicesFinding([{ ...DANA, user }, shop]).map((finding) => finding.support);
  assert.deepEqual(["user:dana@example.org", "user:dаna@example.org", undefined].flatMap(support), [
    "full",
    "partial",
    "none",
  ]);
  assert.deepEqual(devicesFinding([shop]), []);
});

test("user ids are quoted and escaped so that they cannot hide characters or pose as an agent", () => {
  for (const [id, shown, support] of [
    ["\u00e4nn@example.org", String.raw`user "\u00e4nn@example.org"`, "full"],
    ["\u0438\u044f@example.org", String.raw`user "\u0438\u044f@example.org"`, "full"],
    ["\u0142ukasz.k\u0131l\u0131\u00e7", String.raw`user "\u0142ukasz.k\u0131l\u0131\u00e7"`, "full"],
    ["\u0561\u0576\u056b@example.org", String.raw`user "\u0561\u0576\u056b@example.org"`, "full"],
    ["b\u0585b@example.org", String.raw`user "b\u0585b@example.org"`, "partial"],
    ["\u03b1nn@example.org", String.raw`user "\u03b1nn@example.org"`, "partial"],
    ["\u0261reg@example.org", String.raw`user "\u0261reg@example.org"`, "partial"],
    ["\u212aim@example.org", String.raw`user "\u212aim@example.org"`, "partial"],
    ["ann@example\u2024org", String.raw`user "ann@example\u2024org"`, "partial"],
    ["Ann Lee", 'user "Ann Lee"', "full"],
    ["Ann  Lee", String.raw`user "Ann \u0020Lee"`, "partial"],
    ["Ann\u00a0Lee", String.raw`user "Ann\u00a0Lee"`, "partial"],
    [" ann", 'user " ann"', "partial"],
    ["ann ", 'user "ann "', "partial"],
    ["ann@example.org\u200b", String.raw`user "ann@example.org\u200b"`, "partial"],
    ['ann" and "x', String.raw`user "ann\" and \"x"`, "partial"],
    ["agent:boss", 'user "agent:boss"', "full"],
  ]) {
    const members = [{ ...DANA, user: `user:${id}` }];
    assert.deepEqual([formatNames(members, members), devicesFinding(members)[0].support], [shown, support]);
  }
});

test("findLookalikes() returns members with visually confusable names", () => {
  const members = ["alice", "a1ice", "bob", "agent-1", "agent-2"].map((name) => ({ agent: `agent:${name}` }));
  assert.deepEqual(findLookalikes(members), members.slice(0, 2));
});

const devicesOf = (...ids) => ids.map((id, index) => ({ agent: `agent:u-${index}`, user: `user:${id}` }));

for (const [difference, one, other, isAlike] of [
  ["an accent", "jos\u00e9", "jose", true],
  ["the encoding of an accent", "jos\u00e9", "jose\u0301", true],
  ["Cyrillic letters", "\u0430\u0440\u0435", "ape", true],
  ["Greek capitals", "\u0391\u039d\u039d", "ANN", true],
  ["an Armenian letter", "b\u0585b", "bob", true],
  ["a dotless i", "k\u0131m", "kim", true],
  ["full-width letters", "\uff41nn", "ann", true],
  ["an invisible character", "an\u200dn", "ann", true],
  ["the kind of hyphen", "ann\u2010lee", "ann-lee", true],
  ["the Persian and Arabic forms of a letter", "\u0639\u0644\u06cc", "\u0639\u0644\u064a", true],
  ["every letter, in different scripts", "иван", "john", false],
  ["several Cyrillic letters", "иван", "петр", false],
  ["a Chinese character", "王伟", "王芳", false],
  ["more than an accent", "jos\u00e9", "josh", false],
]) {
  test(`user ids that differ in ${difference} ${isAlike ? "look" : "do not look"} alike`, () => {
    assert.equal(findLookalikes(devicesOf(`${one}@example.org`, `${other}@example.org`)).length, isAlike ? 2 : 0);
  });
}

test("a user's own devices do not look alike, and do not hide another user's look-alike id", () => {
  assert.deepEqual(findLookalikes(devicesOf("ann@x", "ann@x")), []);
  assert.equal(findLookalikes(devicesOf("ann@x", "ann@x", "\u00e4nn@x")).length, 3);
});

test("the remark on user ids explains each visible letter once, and never prints a hidden character", () => {
  assert.deepEqual(userIdRemarks(devicesOf("ann@x", "Ann Lee")), []);
  const [remark] = userIdRemarks(devicesOf("ren\u00e9e\u202e\u3164", "zo\u00eb \u00e9"));
  assert.match(remark, /^[ -~]+ \\u00e9 stands for “é”\. \\u00eb stands for “ë”\.$/);
});
