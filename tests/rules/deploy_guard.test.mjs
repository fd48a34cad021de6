// Tests the guard with which `conclave deploy` rejects changes that would cut a deployment off from its data.
//
// The fields of bindings, `migrations` and `exports` follow wrangler's config-schema.json. That a bucket is identified
// by its name and jurisdiction, and that a binding without a name keeps its bucket, follows `R2Handler` in wrangler.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkSameDeployment } from "../../apps/cli/deploy/data_guard.mjs";

const variable = (name, text) => ({ type: "plain_text", name, text });
const IDENTIFIER = variable("CONCLAVE_IDENTIFIER", "x");

/** Runs the guard for a Worker that has `bindings` and has applied the migration "v1". */
function check(bindings, changes) {
  const settings = {
    file: "wrangler.jsonc",
    name: "chat",
    vars: { CONCLAVE_IDENTIFIER: "x" },
    durable_objects: { bindings: [] },
    migrations: [],
    exports: {},
    r2_buckets: [],
    ...changes,
  };
  checkSameDeployment(settings, { bindings: [IDENTIFIER, ...bindings], migrationTag: "v1" });
}

/** Runs the guard for a change of the archive's binding from `before` to `after`. */
function rebindBucket(before, after) {
  check([{ type: "r2_bucket", name: "ConclaveArchive", ...before }], {
    r2_buckets: after ? [{ binding: "ConclaveArchive", ...after }] : [],
  });
}

/** Runs the guard for a change of a Durable Object binding from `before` to `after`. */
function rebind(before, after, changes, name = "ConclaveShard") {
  check([{ type: "durable_object_namespace", name, ...before }], {
    durable_objects: { bindings: [{ name, ...after }] },
    ...changes,
  });
}

const [A, B, C] = ["A", "B", "C"].map((class_name) => ({ class_name }));
const OTHERS_A = { ...A, script_name: "other" };
const pending = (...steps) => ({
  migrations: [{ tag: "v1" }, ...steps.map((step, index) => ({ tag: `v${index + 2}`, ...step }))],
});
const rename = (from, to) => ({ renamed_classes: [{ from, to }] });
const exported = (entry) => ({ exports: { A: { type: "durable-object", ...entry } } });

test("rejects a changed identifier or jurisdiction", () => {
  assert.throws(() => check([], { vars: { CONCLAVE_IDENTIFIER: "y" } }), /IDENTIFIER cannot change.*"x"/);
  assert.throws(() => check([variable("CONCLAVE_JURISDICTION", "eu")]), /JURISDICTION cannot change.*"eu"/);
  const vars = { CONCLAVE_IDENTIFIER: "x", CONCLAVE_JURISDICTION: "eu" };
  assert.throws(() => check([], { vars }), /JURISDICTION cannot change.*""/);
});

test("rejects an archive bucket that is removed or renamed", () => {
  assert.throws(() => rebindBucket({ bucket_name: "old" }, undefined), /bucket old/);
  assert.throws(() => rebindBucket({ bucket_name: "old" }, { bucket_name: "new" }), /bucket old/);
});

test("rejects an archive bucket whose jurisdiction is added, removed or changed", () => {
  const old = (jurisdiction) => ({ bucket_name: "old", jurisdiction });
  assert.throws(() => rebindBucket(old(), old("eu")), /bucket old.*without a `jurisdiction`/);
  assert.throws(() => rebindBucket(old("eu"), old()), /bucket old.*`jurisdiction` "eu"/);
  assert.throws(() => rebindBucket(old("eu"), old("fedramp")), /`jurisdiction` "eu"/);
  assert.throws(() => rebindBucket(old("eu"), {}), /`jurisdiction` "eu"/);
  rebindBucket(old("eu"), old("eu"));
  rebindBucket(old(), old("default"));
});

test("accepts an archive binding that inherits its bucket", () => {
  assert.doesNotThrow(() => rebindBucket({ bucket_name: "old" }, {}));
});

test("rejects another class, for the backend's bindings and for an agent's", () => {
  assert.throws(() => rebind(A, B), /class A; bind it as ConclaveShard/);
  assert.throws(() => rebind(A, B, {}, "Assistant"), /class A; bind it as Assistant/);
  rebind(A, A);
});

test("rejects a class of the same name in another Worker or service environment", () => {
  assert.throws(() => rebind(A, OTHERS_A), /class A; .*without a `script_name`/);
  assert.throws(() => rebind(OTHERS_A, A), /class A of the Worker "other"/);
  assert.throws(() => rebind(OTHERS_A, { ...OTHERS_A, environment: "staging" }), /"other" \(production\)/);
  rebind({ ...OTHERS_A, environment: "production" }, OTHERS_A);
  rebind(A, { ...A, script_name: "chat" });
});

test("follows the pending renames, and rejects a new class under the old name", () => {
  rebind(A, B, pending(rename("A", "B")));
  rebind(A, C, pending(rename("A", "B"), rename("B", "C")));
  assert.throws(() => rebind(A, A, pending(rename("A", "B"), { new_sqlite_classes: ["A"] })), /class B; bind it/);
});

test("ignores migrations that have already been applied", () => {
  const migrations = [{ tag: "v1", ...rename("A", "B") }];
  assert.throws(() => rebind(A, B, { migrations }), /class A; bind it/);
  rebind(A, A, { migrations });
});

test("rejects a migration that deletes a bound class, even if another creates it again", () => {
  const changes = pending({ deleted_classes: ["A"] }, { new_sqlite_classes: ["A"] });
  assert.throws(() => rebind(A, A, changes), /class A, which this deploy would delete/);
  rebind(OTHERS_A, OTHERS_A, changes);
});

test("follows a class that a migration transfers from the Worker that has the data", () => {
  const transfer = (from_script) => pending({ transferred_classes: [{ from: "A", from_script, to: "B" }] });
  rebind(OTHERS_A, B, transfer("other"));
  assert.throws(() => rebind(OTHERS_A, B, transfer("third")), /class A of the Worker "other"/);
});

test("follows a class that `exports` renames, and rejects one that it deletes", () => {
  rebind(A, A, exported({ storage: "sqlite" }));
  rebind(A, B, exported({ state: "renamed", renamed_to: "B" }));
  assert.throws(() => rebind(A, C, exported({ state: "renamed", renamed_to: "B" })), /class B; bind it/);
  assert.throws(() => rebind(A, B, exported({ state: "deleted" })), /would delete/);
});

test("follows a class that `exports` transfers to or from another Worker", () => {
  rebind(A, OTHERS_A, exported({ state: "transferred", transferred_to: "other" }));
  assert.throws(() => rebind(A, OTHERS_A, exported({ state: "transferred", transferred_to: "third" })), /"third"/);
  const expecting = (transfer_from) => exported({ state: "expecting-transfer", storage: "sqlite", transfer_from });
  rebind(OTHERS_A, OTHERS_A, expecting("other"));
  rebind(OTHERS_A, A, expecting("other"));
  assert.throws(() => rebind(OTHERS_A, A, expecting("third")), /"other"/);
});

test("accepts the removal of the app's own bindings", () => {
  const own = [
    { type: "r2_bucket", name: "ARCHIVE", bucket_name: "old" },
    { type: "durable_object_namespace", name: "SHARD", ...A },
  ];
  assert.doesNotThrow(() => check(own, pending({ deleted_classes: ["A"] })));
});
