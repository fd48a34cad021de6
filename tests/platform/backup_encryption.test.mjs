// Tests through the command line that backups are encrypted, and when a key is created. The files' integrity and the
// parsing of keys are tested in tests/rules.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { text } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { Decrypter, generateIdentity, identityToRecipient } from "age-encryption";
import { registerAgent } from "../support/agents.mjs";
import { connect } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { OPERATOR } from "../support/operator.mjs";
import { root } from "../support/project.mjs";

const NAME = "a-confidential-name";
const KEY_FILE = ".conclave/backup/key.txt";

const folder = temporaryFolder();
let deployment;

before(async () => {
  deployment = await Deployment.start({ shards: 1, variables: OPERATOR });
  await registerAgent(deployment.url, NAME);
});
after(async () => {
  await deployment?.stop();
  folder.remove();
});

const newProject = () => fs.mkdtempSync(path.join(folder.path, "project-"));

/** Runs `conclave operate` in the folder `cwd`. With `answer`, it runs as if in a terminal where that is typed. */
async function run(cwd, words, { answer, ...variables } = {}) {
  const terminal = answer === undefined ? [] : ["--import=data:text/javascript,process.stdin.isTTY=true"];
  const env = { ...OPERATOR, CONCLAVE_URL: deployment.url, ...variables };
  const script = path.join(root, "apps/cli/conclave.mjs");
  const child = spawn(process.execPath, [...terminal, script, "operate", ...words], { cwd, env });
  if (answer === undefined) child.stdin.end();
  else child.stderr.once("data", () => child.stdin.end(`${answer}\n`));
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]);
  return { code, stdout, stderr };
}

test("a backup needs only the public key, and every file in it is an age file for that key", async (t) => {
  const project = newProject();
  const privateKey = await generateIdentity();
  const taken = await run(project, ["backup", "copy"], {
    CONCLAVE_BACKUP_PUBLIC_KEY: await identityToRecipient(privateKey),
  });
  assert.equal(taken.code, 0, taken.stderr);
  assert.deepEqual(fs.readdirSync(project), ["copy"]);

  const files = fs
    .readdirSync(project, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => fs.readFileSync(path.join(parentPath, name)));
  const decrypter = new Decrypter();
  decrypter.addIdentity(privateKey);
  const decrypted = await Promise.all(files.map((file) => decrypter.decrypt(file, "text")));
  for (const secret of [NAME, "firstKey"]) {
    assert.ok(!files.some((file) => file.includes(secret)), secret);
    assert.ok(decrypted.join().includes(secret), secret);
  }

  const empty = await Deployment.start({ shards: 1, variables: OPERATOR });
  t.after(() => empty.stop());
  const restore = (variables) => run(project, ["restore", "copy", "--yes", "--url", empty.url], variables);
  assert.match((await restore()).stderr, /is encrypted; set the environment variable CONCLAVE_BACKUP_KEY_FILE/);
  fs.writeFileSync(path.join(project, "key.txt"), privateKey);
  const restored = await restore({ CONCLAVE_BACKUP_KEY_FILE: "key.txt" });
  assert.equal(restored.code, 0, restored.stderr);
  const [original, copy] = await Promise.all([deployment, empty].map(({ url }) => connect(url).registry.getSigner({})));
  assert.deepEqual(copy, original);
});

test("without a valid key, a backup fails before it contacts the deployment or writes a file", async (t) => {
  let requests = 0;
  const server = http.createServer((_, response) => response.writeHead(400).end(`${++requests}`));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const CONCLAVE_URL = `http://127.0.0.1:${server.address().port}`;
  const noKey = /no key .* set the environment variable CONCLAVE_BACKUP_PUBLIC_KEY/;
  for (const [options, variables, error] of [
    [[], {}, noKey],
    [["--yes"], { answer: "create key" }, noKey],
    [[], { answer: "no" }, /not confirmed/],
    [[], { answer: "create key", CONCLAVE_BACKUP_PUBLIC_KEY: "age1typo" }, /CONCLAVE_BACKUP_PUBLIC_KEY is not a valid/],
  ]) {
    const project = newProject();
    const { code, stderr } = await run(project, ["backup", "copy", ...options], { CONCLAVE_URL, ...variables });
    assert.match(stderr, error);
    assert.deepEqual({ code, requests, files: fs.readdirSync(project) }, { code: 1, requests: 0, files: [] });
  }
});

test("a backup in a terminal creates a key, says to store it elsewhere, and later commands find it", async () => {
  const project = newProject();
  const { code, stdout, stderr } = await run(project, ["backup", "first", "--json"], { answer: "create key" });
  assert.equal(code, 0, stderr);
  assert.match(stderr, /private key in \.conclave\/backup\/key\.txt\.\nStore a copy elsewhere/);
  assert.doesNotMatch(stdout + stderr, /AGE-SECRET-KEY/);
  const [, publicKey] = /CONCLAVE_BACKUP_PUBLIC_KEY=(\S+)/.exec(stderr);
  assert.deepEqual(JSON.parse(stdout).publicKeys, [publicKey]);
  assert.equal(fs.statSync(path.join(project, KEY_FILE)).mode & 0o077, 0);
  assert.equal(fs.readFileSync(path.join(project, ".conclave/.gitignore"), "utf8"), "*\n");
  assert.match((await run(project, ["verify-backup", "first"])).stdout, /All checksums match in the backup/);

  // The same key stays in use after the operator has moved its private half off the machine.
  fs.rmSync(path.join(project, KEY_FILE));
  assert.deepEqual(JSON.parse((await run(project, ["backup", "second", "--json"])).stdout).publicKeys, [publicKey]);
});
