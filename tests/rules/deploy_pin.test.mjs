// Tests how `conclave deploy` decides to pin the Registry's key, and how it records the key in the project.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { keyFile, recordKey, recordedKey } from "../../apps/cli/deploy/key_file.mjs";
import { PIN, planPin } from "../../apps/cli/deploy/pin_plan.mjs";
import { createTempFolder } from "../../apps/cli/shared/files.mjs";

const [KEY, OTHER] = ["a", "b"].map((letter) => `urn:ietf:params:oauth:jwk-thumbprint:sha-256:${letter.repeat(43)}`);
const SECRET = { type: "secret_text", name: PIN };
const variable = (text) => ({ type: "plain_text", name: PIN, text });

function plan({ configured, live, recorded }) {
  const vars = configured === undefined ? {} : { [PIN]: configured };
  return planPin({ file: "wrangler.jsonc", name: "chat", vars }, live ? [live] : [], recorded);
}

function newProject() {
  const file = path.join(createTempFolder(), "wrangler.jsonc");
  return { file, account_id: "mine", name: "chat", vars: { CONCLAVE_IDENTIFIER: "x" } };
}

test("asks the backend for its key only if no key is known", () => {
  assert.deepEqual(plan({}), { action: "fetch", isPinned: false });
  assert.deepEqual(plan({ live: variable("") }), { action: "fetch", isPinned: false });
  assert.deepEqual(plan({ recorded: KEY }), { action: "upload", key: KEY });
});

test("leaves a pinned secret alone, and records its key if necessary", () => {
  assert.deepEqual(plan({ live: SECRET, recorded: KEY }), { action: "none" });
  assert.deepEqual(plan({ live: SECRET }), { action: "fetch", isPinned: true });
});

test("keeps a pin that was removed from `vars`, unless the project records another key", () => {
  assert.deepEqual(plan({ live: variable(KEY) }), { action: "upload", key: KEY });
  assert.deepEqual(plan({ live: variable(KEY), recorded: KEY }), { action: "upload", key: KEY });
  assert.throws(() => plan({ live: variable(KEY), recorded: OTHER }), /is pinned to \S+a, but registry-keys\.json has/);
});

test("records a pin in `vars`, and pins nothing if that variable is empty", () => {
  assert.deepEqual(plan({ configured: KEY }), { action: "record", key: KEY });
  assert.deepEqual(plan({ configured: KEY, live: variable(KEY) }), { action: "record", key: KEY });
  assert.deepEqual(plan({ configured: "" }), { action: "none" });
});

test("rejects a variable that would replace or remove a pin, unless the project records its key", () => {
  for (const configured of [OTHER, ""]) {
    assert.throws(() => plan({ configured, recorded: KEY }), /but registry-keys\.json has/);
    assert.throws(() => plan({ configured, live: SECRET }), /would replace the key.*secret delete/);
    assert.throws(() => plan({ configured, live: variable(KEY) }), /would replace the key.*set it to "\S+a"/);
  }
  assert.deepEqual(plan({ configured: OTHER, live: variable(KEY), recorded: OTHER }), { action: "none" });
});

test("never overwrites a recorded key", () => {
  const project = newProject();
  assert.equal(recordKey(project, KEY), true);
  assert.equal(recordKey(project, OTHER), false);
  assert.equal(recordedKey(project), KEY);
});

test("records a separate key for each account, Worker and identifier", () => {
  const project = newProject();
  recordKey(project, KEY);
  for (const change of [{ account_id: "theirs" }, { name: "chat-staging" }, { vars: { CONCLAVE_IDENTIFIER: "y" } }]) {
    const other = { ...project, ...change };
    assert.equal(recordedKey(other), undefined);
    recordKey(other, OTHER);
    assert.equal(recordedKey(other), OTHER);
  }
  assert.equal(recordedKey(project), KEY);
});

test("reads a file that an editor has saved with a byte order mark", () => {
  const settings = newProject();
  recordKey(settings, KEY);
  const text = fs.readFileSync(keyFile(settings), "utf8");
  for (const encoding of ["utf8", "utf16le"]) {
    fs.writeFileSync(keyFile(settings), `\ufeff${text}`, encoding);
    assert.equal(recordedKey(settings), KEY, encoding);
  }
});

test("rejects a damaged file without changing it", () => {
  const project = newProject();
  const entry = { account: "mine", worker: "chat", identifier: "x", key: KEY };
  const invalid = [{}, [null], [{ ...entry, key: "abc" }], [{ ...entry, worker: undefined }]];
  for (const text of ["<<<<<<< HEAD", ...invalid.map((value) => JSON.stringify(value))]) {
    fs.writeFileSync(keyFile(project), text);
    assert.throws(() => recordKey(project, KEY), /registry-keys\.json (is not valid JSON|must be a list)/);
    assert.equal(fs.readFileSync(keyFile(project), "utf8"), text);
  }
});
