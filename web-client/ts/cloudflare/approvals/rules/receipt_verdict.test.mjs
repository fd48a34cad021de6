import assert from "node:assert/strict";
import { test } from "node:test";
import { judgeReceipt } from "./receipt_verdict.ts";

for (const [kind, situation, facts] of /** @type {const} */ ([
  ["usable", "it has no warning", {}],
  ["usable", "its only warning is about the user's id", { warnings: ["unclear-member"] }],
  ["unreliable", "it is invalid", { objections: ["failed", "failed"], warnings: ["failed"] }],
  ["unreliable", "it has no timestamp", { objections: ["undated"], warnings: ["undated"] }],
  ["unreliable", "the Yes has a warning", { objections: ["date"], warnings: ["date", "spoofing"] }],
  ["retired", "the author of the Yes is retired", { objections: ["date", "inactive-signer"] }],
  ["spoiled", "only another post has a warning", { warnings: ["unclear-member", "spoofing"] }],
  ["spoiled", "it does not fit into a row", { bytes: 1_900_001 }],
]))
  test(`a receipt is ${kind} if ${situation}`, () => {
    assert.equal(judgeReceipt({ objections: [], warnings: [], bytes: 1_900_000, ...facts }).kind, kind);
  });
