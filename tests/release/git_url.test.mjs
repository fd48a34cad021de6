// Tests `npx git+URL init` with the real npx and git. A stand-in for cargo provides the packages that the tests use.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { archiveName } from "../../apps/cli/init/release_folder.mjs";
import { root } from "../support/project.mjs";
import { RELEASE, UserMachine, pressCtrlC, waitForExit } from "../support/release.mjs";
import { until } from "../support/until.mjs";

const MANIFEST = JSON.parse(fs.readFileSync(path.join(root, "package.json"), "utf8"));
const [, RUST] = /^rust-version = "(.+)"/m.exec(fs.readFileSync(path.join(root, "Cargo.toml"), "utf8"));

/** Reports the version `$RUST`, and runs the command `$FINISH` at the end of a build. */
const CARGO = `#!/bin/sh -e
if [ "$*" = --version ]; then echo "cargo $RUST (0123abc 2026-01-01)"; exit; fi
test "$*" = "xtask release"
test -f package-lock.json
mkdir -p target
ln -sfn "${root}/node_modules" node_modules
ln -sfn "${RELEASE}" target/packages
echo "compiling $(cat edition)" >&2
$FINISH
`;

test("the repository has no script that npm would run during an installation", () => {
  const isLifecycle = (name) => /^(pre|post)?(install|prepare|pack|publish)$/.test(name);
  assert.deepEqual(Object.keys(MANIFEST.scripts).filter(isLifecycle), []);
});

describe("`npx git+URL init`", () => {
  const user = new UserMachine();
  const clone = user.file("my clone");
  const checkout = user.file("cache/conclave/checkout");
  const bin = user.env.PATH;
  user.env.PATH = [bin, process.env.PATH].join(path.delimiter);
  Object.assign(user.env, { XDG_CACHE_HOME: user.file("cache"), RUST: `${RUST}.0`, FINISH: "", NODE_OPTIONS: "" });
  // The developer's git settings could require signed commits.
  Object.assign(user.env, { GIT_CONFIG_GLOBAL: user.file("gitconfig"), GIT_CONFIG_NOSYSTEM: "1" });
  after(() => user.stop());

  const git = (...words) => execFileSync("git", words, { cwd: clone, env: user.env, encoding: "utf8" }).trim();

  function commit(edition) {
    user.write("my clone/edition", edition);
    git("add", ".");
    git("commit", "--quiet", "--message", edition);
    return git("rev-parse", "HEAD");
  }

  before(() => {
    fs.writeFileSync(path.join(bin, "cargo"), CARGO, { mode: 0o755 });
    for (const name of [...MANIFEST.files, "package-lock.json"])
      fs.cpSync(path.join(root, name), path.join(clone, name), { recursive: true });
    // With `workspaces`, npm would first install all the repository's tools in a temporary clone.
    user.write("my clone/package.json", JSON.stringify({ ...MANIFEST, workspaces: undefined }));
    user.write("gitconfig", "[user]\nname = Dana\nemail = dana@example.org\n");
    git("init", "--quiet");
    commit("first");
  });

  const npx = (code, ...words) => waitForExit(user.spawn(["npx", "--yes", `git+file://${clone}`, ...words]), code);

  /** Returns the path of a file in the `node_modules` folder that npx has installed. */
  const installed = (name) => fs.globSync(path.join(user.env.npm_config_cache, "_npx/*/node_modules", name))[0];

  /** Changes npm's record of the URL that it installed. */
  function recordSource(resolved) {
    const packages = { "node_modules/conclave": { resolved } };
    fs.writeFileSync(installed(".package-lock.json"), JSON.stringify({ packages }));
  }

  /** Starts the command that npx has installed, with extra environment variables. This is faster than using npx. */
  function startWith(variables, ...words) {
    const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
    return user.spawn(["env", ...assignments, process.execPath, installed(".bin/conclave"), ...words]);
  }

  const run = (code, ...words) => waitForExit(startWith({}, ...words), code);

  test("`--help` starts no build", async () => {
    assert.match(await npx(0, "init", "--help"), /^Usage: conclave init/m);
    assert.ok(!fs.existsSync(checkout));
  });

  test("without Rust, or with an old version, it says what to install", async () => {
    const missing = await waitForExit(startWith({ PATH: user.file("missing") }, "init", "app"), 1);
    assert.ok(missing.includes(`needs Rust ${RUST} or later; install it from https://rustup.rs`), missing);
    const old = await waitForExit(startWith({ RUST: "1.9.0" }, "init", "app"), 1);
    assert.match(old, /but you have 1\.9\.0; run `rustup update`/);
    assert.ok(!fs.existsSync(user.file("app")));
  });

  test("invalid arguments and other subcommands start no build", async () => {
    assert.match(await run(2, "init"), /takes one FOLDER/);
    assert.match(await run(2, "init", "app", "--template", "constructor"), /unknown template/);
    assert.match(await run(2, "init", "app", "--from", RELEASE), /omit --from/);
    assert.match(await run(1, "init", "my clone"), /not empty/);
    assert.match(await run(2, "dev"), /create an app, and run `npx conclave dev` in it/);
    assert.ok(!fs.existsSync(checkout));
  });

  test("a build shows its progress, and a second command waits for it and takes over after an interruption", async () => {
    const first = startWith({ FINISH: "sleep 600" }, "init", "other");
    await until("the build's output", () => first.stderr.includes("compiling first"));
    const second = startWith({}, "init", "app", "--no-install");
    await until("the second command", () => second.stderr.includes("Waiting for process"));
    assert.doesNotMatch(second.stderr, /Building/);
    await pressCtrlC(first);
    assert.match(await waitForExit(second), /compiling first/);
  });

  test("the app has its own copy of the packages", () => {
    const archive = `vendor/${archiveName("conclave")}`;
    assert.equal(JSON.parse(user.read("app/package.json")).dependencies.conclave, `file:${archive}`);
    assert.ok(fs.lstatSync(user.file(`app/${archive}`)).isFile());
  });

  test("later runs reuse the build, even simultaneously and without Rust", async () => {
    const folders = ["my app", "your app"];
    const init = (folder) => startWith({ RUST: "none" }, "init", folder, "--template", "plain", "--no-install");
    for (const output of await Promise.all(folders.map((folder) => waitForExit(init(folder)))))
      assert.ok(output.includes(`Using the packages in ${checkout}/target/packages`), output);
    for (const folder of folders) assert.ok(fs.existsSync(user.file(`${folder}/src/app.js`)));
  });

  test("a new commit is built, and a failed build creates no app", async () => {
    commit("second");
    user.env.FINISH = "false";
    assert.match(await npx(1, "init", "second"), /compiling second\nerror: the build failed/);
    user.env.FINISH = "";
    assert.ok(!fs.existsSync(user.file("second")));
  });

  test("an earlier commit is built again once another build has started to overwrite its packages", async () => {
    recordSource(`git+${pathToFileURL(clone)}#${git("rev-parse", "HEAD~")}`);
    assert.match(await run(0, "init", "earlier", "--no-install"), /compiling first/);
  });

  for (const prefix of ["https://", "ssh://git@"]) {
    test(`a repository that npm records with an SSH URL is fetched from ${prefix}`, async () => {
      // Git maps both URLs to local folders, only one of which exists.
      for (const scheme of ["https://", "ssh://git@"]) {
        const folder = scheme === prefix ? clone : user.file("missing");
        const key = `url.${pathToFileURL(folder)}.insteadOf`;
        git("config", "--global", "--replace-all", key, `${scheme}code.example/conclave.git`);
      }
      const edition = prefix.slice(0, 3);
      recordSource(`git+ssh://git@code.example/conclave.git#${commit(edition)}`);
      assert.match(await run(0, "init", edition, "--no-install"), new RegExp(`compiling ${edition}`));
    });
  }

  test("it fails if npm has not recorded a commit", async () => {
    recordSource(undefined);
    assert.match(await run(1, "init", "unknown"), /cannot tell which commit was installed/);
  });
});
