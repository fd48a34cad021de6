// Tests how a report names users and programs, so that none can pose as another.

import assert from "node:assert/strict";
import { test } from "node:test";
import { devicesFinding } from "./devices_finding.ts";
import { findLookalikes, formatNames } from "./member_names.ts";

// These values are taken from `crates/crypto/src/user.rs`.
const DANA = {
  agent: "agent:u-aaaqeayeaudaocajbifqydiob4",
  agentId: "agt_AAECAwQFBgcICQoLDA0ODw",
  principalId: "prn_noeWwEfwqCxgsLPcNcukpw",
  issuedAt: "2026-10-01T00:00:00Z",
};
const OTHER = { ...DANA, agent: "agent:u-77777777777777777777777774", agentId: "agt______________________w" };

test("a report distinguishes users from agents, and flags missing, unusual or look-alike user ids", () => {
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
    ["\u00e4nn@example.org", String.raw`user "\u00e4nn@example.org"`, "partial"],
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
