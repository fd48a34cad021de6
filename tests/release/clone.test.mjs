// Tests `npx conclave` in a clone of the repository, before and after each kind of build.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, describe, test } from "node:test";
import { GATEWAY_PROGRAM } from "../../apps/cli/shared/package_contents.mjs";
import { root } from "../support/project.mjs";
import { RELEASE, UserMachine, waitForExit, pressCtrlC, waitUntilReady } from "../support/release.mjs";

describe("the `conclave` command in a clone of the repository", () => {
  const user = new UserMachine();
  // Unlike a user of the release, somebody who builds a clone has the usual tools, such as `tar`.
  user.env.PATH = process.env.PATH;
  after(() => user.stop());

  /** Symlinks a file or folder from this checkout into the clone. */
  function link(name, source = path.join(root, name)) {
    fs.mkdirSync(path.dirname(user.file(name)), { recursive: true });
    fs.symlinkSync(source, user.file(name));
  }

  // Copy the CLI instead of linking it, because Node would resolve the symlink and find this checkout's build.
  fs.cpSync(path.join(root, "apps/cli"), user.file("apps/cli"), { recursive: true });
  for (const name of ["apps/gateway", "edge", "web-client", "LICENSE", "wrangler.toml"]) link(name);

  const start = (...words) => user.spawn([process.execPath, "apps/cli/conclave.mjs", ...words]);
  const run = (code, ...words) => waitForExit(start(...words), code);

  async function assertAsksFor(build, subcommands) {
    for (const name of subcommands)
      assert.match(await run(2, name), new RegExp(`^error: [^\n]* run \`${build}\`[^\n]*$`, "m"), name);
  }

  test("in an unbuilt clone, each subcommand reports which build command to run", async () => {
    assert.match(await run(0, "--help"), /^Usage: conclave COMMAND/m);
    await assertAsksFor("npm install", ["operate"]);
    await assertAsksFor("cargo xtask build", ["dev", "deploy", "check", "verify"]);
    await assertAsksFor("cargo xtask release", ["init", "bundle"]);
  });

  test("`dev`, `operate`, `check` and `verify` work with the output of `cargo xtask dev`", async () => {
    for (const name of ["node_modules", "target/client-package", "target/worker"]) link(name);
    fs.cpSync(path.join(root, "target/site"), user.file("target/site"), { recursive: true });

    const server = start("dev", "--fresh");
    const url = await waitUntilReady(server);
    assert.match(await run(0, "operate", "status", "--url", url), /^Health check +passes/m);
    await pressCtrlC(server);

    assert.match(await run(1, "operate", "status", "--url", url), /add CONCLAVE_OPERATOR_TOKEN to \.dev\.vars/);
    const diagnosis = await run(1, "check", url);
    assert.match(diagnosis, /no response from this address/);
    assert.equal(diagnosis.match(/Nothing is listening there/g).length, 1);
    user.write("empty.jsonl", "");
    assert.match(await run(1, "verify", "empty.jsonl"), /^This file cannot be read as a conversation/m);
    assert.match(await run(7, "verify", "missing.jsonl"), /file not found/);
    // Running wrangler would start a release build, so make `deploy` fail at its last check before it runs wrangler.
    user.write("other.toml", 'name = "other"\nvars.CONCLAVE_IDENTIFIER = "other"');
    assert.match(await run(1, "deploy", "--config", "other.toml"), /the binding .*ConclaveSequencer.* is missing/);
    assert.match(await run(0, "init", "--help"), /^Usage: conclave init/m);
    await assertAsksFor("cargo xtask release", ["init", "bundle"]);
  });

  test("`init` and `bundle` work from the release packages and leave no extra files in target/", async () => {
    link("target/packages", RELEASE);
    await run(0, "init", "app", "--no-install");
    assert.match(JSON.parse(user.read("app/package.json")).dependencies.conclave, /^file:vendor\//);
    await run(0, "bundle", "--var", "CONCLAVE_IDENTIFIER=chat.example.org");
    assert.ok(fs.existsSync(user.file(`self-hosted/${GATEWAY_PROGRAM}`)));
    assert.deepEqual(fs.readdirSync(user.file("target")), ["client-package", "packages", "site", "worker"]);
  });
});
