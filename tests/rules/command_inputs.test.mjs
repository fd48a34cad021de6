// Tests that the `conclave` command reads files as editors and Windows tools save them, and escapes what it quotes.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import { archiveName, checkArchive, writeChecksums } from "../../apps/cli/init/release_folder.mjs";
import { createTempFolder } from "../../apps/cli/shared/files.mjs";
import { readSecrets, saveSecrets, secretsFile } from "../../apps/cli/shared/secrets.mjs";
import { readVariablesFile } from "../../apps/cli/shared/variables.mjs";
import { root } from "../support/project.mjs";

before(() => process.chdir(createTempFolder()));
after(() => process.chdir(os.tmpdir()));

const VARIABLES = "CONCLAVE_REGISTRY_POLICY=token\nEMPTY=\nPRICE=£40\n";
const utf16 = (text) => Buffer.from(text, "utf16le");

function readVariables(content) {
  fs.writeFileSync(".dev.vars", content);
  return readVariablesFile();
}

for (const [variant, content] of Object.entries({
  "a byte order mark": `\ufeff${VARIABLES}`,
  "little-endian UTF-16": utf16(`\ufeff${VARIABLES}`),
  "big-endian UTF-16": utf16(`\ufeff${VARIABLES}`).swap16(),
  "CRLF line endings": VARIABLES.replaceAll("\n", "\r\n"),
  "CR line endings": VARIABLES.replaceAll("\n", "\r"),
  "trailing spaces": VARIABLES.replaceAll("\n", " \n"),
  "indentation and blank lines": VARIABLES.replaceAll("\n", "\n \n\t\u00a0"),
})) {
  test(`reads .dev.vars with ${variant}`, () => {
    assert.deepEqual(readVariables(content), { CONCLAVE_REGISTRY_POLICY: "token", EMPTY: "", PRICE: "£40" });
  });
}

for (const [variant, content, message] of [
  ["Latin-1 text", Buffer.from(VARIABLES, "latin1"), /save it as UTF-8/],
  ["a lone surrogate", utf16("\ufeffA=\ud800\n"), /save it as UTF-8/],
  ["UTF-16 appended to UTF-8", Buffer.concat([Buffer.from(VARIABLES), utf16("A=1")]), /save it as UTF-8/],
  ["a name in lower case", VARIABLES.toLowerCase(), /conclave_registry_policy in .*capitals/],
  ["more than 1 MiB", "#".repeat(2 ** 20 + 1), /larger than 1.0 MiB/],
]) {
  test(`refuses .dev.vars with ${variant}`, () => assert.throws(() => readVariables(content), { message }));
}

test("reads saved secrets that an editor has rewritten with a byte order mark", () => {
  const saved = { origins: ["https://example.org"], secrets: { CONCLAVE_OPERATOR_TOKEN: "token" } };
  saveSecrets("app", saved);
  fs.writeFileSync(secretsFile("app"), `\ufeff${fs.readFileSync(secretsFile("app"), "utf8")}`);
  assert.deepEqual(readSecrets("app"), saved);
});

test("accepts a release's checksums as Windows tools write them, and rejects a changed archive", () => {
  const folder = createTempFolder();
  const archive = path.join(folder, archiveName("conclave"));
  fs.writeFileSync(archive, "original");
  writeChecksums(folder);
  const checksums = fs.readFileSync(path.join(folder, "SHA256SUMS"), "utf8");
  const fromWindows = `${checksums.slice(0, 64).toUpperCase()} *${archiveName("conclave")}\r\n`;
  for (const text of [checksums, fromWindows]) checkArchive(folder, "conclave", text);
  assert.throws(() => checkArchive(folder, "conclave", ""), /does not match/);
  fs.writeFileSync(archive, "changed");
  assert.throws(() => checkArchive(folder, "conclave", checksums), /does not match/);
});

test("errors escape the control characters in the arguments that they quote", () => {
  const word = "\x1b[32m\x9b2J\u202eVerified";
  const crash = `data:text/javascript,process.on("beforeExit", () => { throw new Error(process.argv.at(-1)); })`;
  const command = path.join(root, "apps/cli/conclave.mjs");
  for (const args of [
    [command, word],
    [command, "operate", word, "--json"],
    [command, "operate", `--\n${word}`],
    ["--import", crash, command, "--version", word],
  ]) {
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
    assert.match(stderr, /^.*error: .*Verified/im);
    assert.doesNotMatch(stdout + stderr, /[^\P{C}\n]/u);
  }
});
