import assert from "node:assert/strict";
import { test } from "node:test";
import { fileWarnings, isPostReliable, postObjections } from "./reliance.ts";

/** Returns a report with one post by Ann and one by Ben. `state` and `marks` are Ben's. @returns {any} */
const reportWith = ({ state = "active", marks = /** @type {object[]} */ ([]), result = {}, ...rest } = {}) => ({
  verdict: "open-ended",
  findings: [],
  messages: [{ marks: [] }, { marks }],
  result: {
    signaturesValid: true,
    existedBefore: "2027-01-01T00:00:00Z",
    posts: [{ author: "agent:ann" }, { author: "agent:ben" }],
    states: [
      { agent: "agent:ann", state: "active" },
      { agent: "agent:ben", state },
    ],
    ...result,
  },
  ...rest,
});

test("a post by an active author is reliable, even with a note", () => {
  assert.ok(isPostReliable(reportWith({ marks: [{ kind: "crossed", isWarning: false }] }), 1));
});

for (const state of ["retired", "suspended", "unknown", "unstated"])
  test(`a post whose author is ${state} is unreliable, but another author's is not`, () => {
    assert.deepEqual(postObjections(reportWith({ state }), 1), ["inactive-signer"]);
    assert.ok(isPostReliable(reportWith({ state }), 0));
  });

test("a warning makes only its own post unreliable", () => {
  const report = reportWith({ marks: [{ kind: "spoofing", isWarning: true }] });
  assert.deepEqual(postObjections(report, 1), ["spoofing"]);
  assert.ok(isPostReliable(report, 0));
});

test("no post is reliable without a timestamp, a trusted key or valid signatures", () => {
  assert.deepEqual(postObjections(reportWith({ result: { existedBefore: undefined, states: [] } }), 0), ["undated"]);
  assert.deepEqual(postObjections({ ...reportWith(), verdict: "key-unchecked" }, 0), ["unchecked-server"]);
  assert.deepEqual(postObjections(reportWith({ result: { signaturesValid: false } }), 0), ["failed"]);
  assert.deepEqual(postObjections(reportWith(), 2), ["failed"]);
});

test("a file's warnings exclude notes and an open end", () => {
  const findings = [{ support: "full" }, { support: "none", concerns: ["open-end", "crossed", "date", "date"] }];
  assert.deepEqual(fileWarnings({ ...reportWith(), findings }), ["date"]);
  assert.deepEqual(fileWarnings({ ...reportWith(), verdict: "failed" }), ["failed"]);
});
