import assert from "node:assert/strict";
import { test } from "node:test";
import { fileWarnings, postObjections } from "./reliance.ts";

/** Returns a report with one post by Ann and one by Ben. `marks` are Ben's. @returns {any} */
const reportWith = ({ marks = /** @type {object[]} */ ([]), result = {}, ...rest } = {}) => ({
  verdict: "open-ended",
  findings: [],
  messages: [{ marks: [] }, { marks }],
  result: {
    signaturesValid: true,
    existedBefore: "2027-01-01T00:00:00Z",
    ...result,
  },
  ...rest,
});

test("a post with only a note is reliable", () => {
  assert.deepEqual(postObjections(reportWith({ marks: [{ kind: "crossed", isWarning: false }] }), 1), []);
});

test("a warning makes only its own post unreliable", () => {
  const report = reportWith({ marks: [{ kind: "spoofing", isWarning: true }] });
  assert.deepEqual(postObjections(report, 1), ["spoofing"]);
  assert.deepEqual(postObjections(report, 0), []);
});

test("no post is reliable without a timestamp, a trusted key or valid signatures", () => {
  assert.deepEqual(postObjections(reportWith({ result: { existedBefore: undefined } }), 0), ["undated"]);
  assert.deepEqual(postObjections({ ...reportWith(), verdict: "key-unchecked" }, 0), ["unchecked-server"]);
  assert.deepEqual(postObjections(reportWith({ result: { signaturesValid: false } }), 0), ["failed"]);
  assert.deepEqual(postObjections(reportWith(), 2), ["failed"]);
});

test("a file's warnings exclude notes and an open end", () => {
  const findings = [{ support: "full" }, { support: "none", concerns: ["open-end", "crossed", "date", "date"] }];
  assert.deepEqual(fileWarnings({ ...reportWith(), findings }), ["date"]);
  assert.deepEqual(fileWarnings({ ...reportWith(), verdict: "failed" }), ["failed"]);
});
