// Tests when `restore` keeps the Registry, and when it warns that it discards the sealing secret.

import assert from "node:assert/strict";
import { test } from "node:test";
import { compareRegistry, planRegistry } from "../../apps/cli/operate/restore_registry.mjs";

const PAGE = { missing: 0, isEmpty: false, hasSameSecret: null, hasKeyUnknownToSecret: false };
const compared = (...pages) => ({
  state: "compared",
  hasSameKey: true,
  pages: pages.map((page) => ({ ...PAGE, ...page })),
});
const byDefault = (comparison) => planRegistry(comparison, { replaceRegistry: false });
const warningOf = (comparison) => planRegistry(comparison, { replaceRegistry: true }).secretWarning;

test("a Registry that lacks nothing is kept if the backup has its sealing secret or none", () => {
  for (const page of [{ hasSameSecret: true }, {}, { hasKeyUnknownToSecret: true }]) {
    assert.deepEqual(byDefault(compared(page)), { keepRegistry: true });
  }
});

test("the operator must choose between two sealing secrets, unless the Registry is empty", () => {
  assert.throws(() => byDefault(compared({}, { hasSameSecret: false })), /different sealing secret[^]*--replace-reg/);
  assert.throws(() => byDefault(compared({ missing: 2 }, { hasSameSecret: false })), /lacks 2 .* different sealing/);
  const { keepRegistry, secretWarning } = byDefault(compared({ hasSameSecret: false, isEmpty: true }));
  assert.equal(keepRegistry, false);
  assert.match(secretWarning, /DISCARDS the Registry's sealing secret/);
});

test("replacing the Registry warns if the backup has another sealing secret, or would derive one", () => {
  for (const page of [{ hasSameSecret: false }, { hasKeyUnknownToSecret: true }]) {
    assert.match(warningOf(compared({}, page, {})), /DISCARDS the Registry's sealing secret/);
  }
});

test("replacing the Registry does not warn if its sealing secret stays, or it has none", () => {
  assert.equal(warningOf(compared({ hasKeyUnknownToSecret: true }, { hasSameSecret: true })), undefined);
  assert.equal(warningOf(compared({}, {})), undefined);
  assert.equal(warningOf({ state: "lost" }), undefined);
});

test("replacing a Registry that cannot be compared warns that its sealing secret may be discarded", () => {
  const failed = { state: "failed", error: "its storage failed" };
  assert.throws(() => byDefault(failed), /cannot be compared with the backup/);
  assert.match(warningOf(failed), /DISCARDS it if they differ/);
  assert.match(byDefault({ state: "restoring" }).secretWarning, /DISCARDS it if they differ/);
});

test("a Registry that opens but fails during the comparison is reported instead of stopping the restore", async () => {
  const status = { objects: [{ name: "registry", state: "serving" }] };
  const archive = { readPage: async () => Buffer.alloc(1) };
  const sender = { compareRegistry: () => Promise.reject(new Error("its storage failed")) };
  const comparison = await compareRegistry(status, archive, { bytes: 1, pages: { registry: ["hash"] } }, sender);
  assert.deepEqual(comparison, { state: "failed", error: "its storage failed" });
});
