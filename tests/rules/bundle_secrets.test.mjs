// Tests the script that stops a self-hosted backend from starting if it would ignore a secret.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { createTempFolder } from "../../apps/cli/shared/files.mjs";
import { root } from "../support/project.mjs";

const CONFIG = `  bindings = [
    (name = "CONCLAVE_OPERATOR_TOKEN", fromEnvironment = "CONCLAVE_OPERATOR_TOKEN"),
    (name = "CONCLAVE_AUTH_API_KEY_app", fromEnvironment = "CONCLAVE_AUTH_API_KEY_app"),
    (name = "CONCLAVE_AUTH_API_KEY_a-b", fromEnvironment = "CONCLAVE_AUTH_API_KEY_a-b"),
    (name = "CONCLAVE_REGISTRY_POLICY", text = "token"),
    # (name = "CONCLAVE_METRICS_TOKEN", fromEnvironment = "CONCLAVE_METRICS_TOKEN"),
  ]`;

const folder = createTempFolder();

function check(secrets) {
  const cwd = fs.mkdtempSync(path.join(folder, "server-"));
  fs.writeFileSync(path.join(cwd, "config.capnp"), CONFIG);
  if (secrets !== undefined) fs.writeFileSync(path.join(cwd, "secrets.env"), secrets);
  const script = path.join(root, "apps/cli/bundle/check_secrets.sh");
  const { status, stdout, stderr } = spawnSync("sh", [script, "secrets.env", "config.capnp"], {
    cwd,
    encoding: "utf8",
  });
  return { status, output: stdout + stderr };
}

test("accepts listed secrets, comments and a missing file", () => {
  const listed =
    "CONCLAVE_OPERATOR_TOKEN=a=b\r\n\n  CONCLAVE_AUTH_API_KEY_app = b\n#CONCLAVE_A=1\n;CONCLAVE_B=1\nTZ=UTC";
  for (const secrets of [undefined, "", listed]) assert.deepEqual(check(secrets), { status: 0, output: "" });
});

for (const [reason, line, advice] of [
  [
    "is not listed",
    "CONCLAVE_REGISTRY_SEED",
    /fromEnvironment = "CONCLAVE_REGISTRY_SEED".*--secret CONCLAVE_REGISTRY_SEED/,
  ],
  ["is only a prefix of a listed one", "CONCLAVE_AUTH_API_KEY_ap", /CONCLAVE_AUTH_API_KEY_ap in secrets\.env/],
  ["has a fixed value", "CONCLAVE_REGISTRY_POLICY", /CONCLAVE_REGISTRY_POLICY in secrets\.env/],
  ["is listed only in a comment", "CONCLAVE_METRICS_TOKEN", /CONCLAVE_METRICS_TOKEN in secrets\.env/],
  ["follows `export`", "export CONCLAVE_OPERATOR_TOKEN", /CONCLAVE_OPERATOR_TOKEN in .*"export"/],
  ["has a hyphen in its name", "CONCLAVE_AUTH_API_KEY_a-b", /CONCLAVE_AUTH_API_KEY_a-b in .*only letters/],
]) {
  test(`names a secret that ${reason}, without printing its value`, () => {
    const { status, output } = check(`${line}=hunter2`);
    assert.equal(status, 1);
    assert.match(output, advice);
    assert.doesNotMatch(output, /hunter2/);
  });
}

test("rejects a file with a byte order mark, in UTF-16, or with a name in lower case", () => {
  const line = "CONCLAVE_OPERATOR_TOKEN=hunter2\n";
  for (const [secrets, advice] of [
    [`\ufeff${line}`, /save it as UTF-8/],
    [Buffer.from(`\ufeff${line}`, "utf16le"), /save it as UTF-8/],
    [line.toLowerCase(), /conclave_operator_token in .*capitals/],
  ]) {
    const { status, output } = check(secrets);
    assert.equal(status, 1);
    assert.match(output, advice);
    assert.doesNotMatch(output, /hunter2/);
  }
});

test("names every ignored secret, and fails even if the last one is listed", () => {
  const { status, output } = check("CONCLAVE_A=1\nCONCLAVE_B=2\nCONCLAVE_OPERATOR_TOKEN=3\n");
  assert.equal(status, 1);
  assert.deepEqual(output.match(/(?<=^error: )\w+/gm), ["CONCLAVE_A", "CONCLAVE_B"]);
});
