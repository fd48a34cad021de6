import assert from "node:assert/strict";
import { test } from "node:test";
import { judgeReceipt } from "./receipt_verdict.ts";

for (const [kind, situation, facts] of /** @type {const} */ ([
  ["usable", "it has no warning", {}],
  ["usable", "its only warning is about the user's id", { warnings: ["unclear-member"] }],
  ["unreliable", "it is invalid", { objections: ["failed", "failed"], warnings: ["failed"] }],
  ["unreliable", "it has no timestamp", { objections: ["undated"], warnings: ["undated"] }],
  ["unreliable", "the Yes has a warning", { objections: ["date"], warnings: ["date", "spoofing"] }],
  ["retired", "a member is retired, even if a checkpoint covers the Yes", { states: [{ state: "retired" }] }],
  [
    "retired",
    "a member is suspended and the Yes has a warning",
    { states: [{ state: "suspended" }], objections: ["date"] },
  ],
  ["spoiled", "only another post has a warning", { warnings: ["unclear-member", "spoofing"] }],
  ["spoiled", "it does not fit into a row", { bytes: 1_900_001 }],
  ["unreliable", "the file has a warning and no other post", { warnings: ["unchecked-file"], hasOtherPosts: false }],
  ["unreliable", "the proposal and the Yes alone are too large", { bytes: 1_900_001, hasOtherPosts: false }],
]))
  test(`a receipt is ${kind} if ${situation}`, () => {
    const clean = {
      objections: [],
      warnings: [],
      states: [{ state: "active" }],
      bytes: 1_900_000,
      hasOtherPosts: true,
    };
    assert.equal(judgeReceipt({ ...clean, ...facts }).kind, kind);
  });
