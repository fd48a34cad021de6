// Simulates a user's machine that has Node and the release folder, but no Rust toolchain. Build the release with
// `cargo xtask release --for-tests`.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { stripVTControlCharacters } from "node:util";
import { archiveName } from "../../apps/cli/init/release_folder.mjs";
import { manifest } from "../../apps/cli/shared/package_contents.mjs";
import { unpack } from "../../apps/cli/tools/unpack.mjs";
import "./cloudflare_limits/miniflare.mjs";
import { LimitsMonitor } from "./cloudflare_limits.mjs";
import { temporaryFolder } from "./deployment.mjs";
import { withLocalArchives } from "./local_archives.mjs";
import { Child } from "./machine.mjs";
import { root } from "./project.mjs";
import { DEFAULT_DEADLINE_MS, until } from "./until.mjs";

export const RELEASE = path.join(root, "target/packages-test");

/** The startup timeout for a server that may have to download packages first, in milliseconds. */
const INSTALL_MS = 8 * DEFAULT_DEADLINE_MS;

/**
 * Checks that Workers stay within Cloudflare's limits when wrangler or Vite runs them, either in this process or on a
 * `UserMachine`.
 */
export const limits = new LimitsMonitor();
process.env.LIMITS_FOLDER = limits.folder;
process.once("exit", () => limits.close());

/**
 * Returns the path of a package's archive in a release folder, whatever its version.
 * @param {string} release @param {string} name
 */
export function findArchive(release, name) {
  const pattern = archiveName(name).replace(manifest.version, "[0-9]*");
  const found = fs.globSync(pattern, { cwd: release });
  if (found.length === 1) return path.join(release, found[0]);
  throw new Error(
    `${release} must contain one archive of ${name}, but has ${found.length}. \`cargo xtask release\` writes such a folder.`,
  );
}

export class UserMachine {
  #release;
  #temporary = temporaryFolder();
  /** @type {Child[]} */
  #children = [];
  /** The working directory for commands. Its name contains a space, as many users' folder names do. */
  folder = path.join(this.#temporary.path, "my work");

  /** @param {string} release The folder from which the machine installs packages. */
  constructor(release = RELEASE) {
    this.#release = release;
    const [PATH, TMPDIR, XDG_CONFIG_HOME] = ["bin", "tmp", "config"].map((name) =>
      path.join(this.#temporary.path, name),
    );
    for (const folder of [this.folder, PATH, TMPDIR]) fs.mkdirSync(folder);
    fs.symlinkSync(process.execPath, path.join(PATH, "node"));
    for (const name of ["npm", "npx", "sh"]) {
      fs.symlinkSync(
        execFileSync("sh", ["-c", `command -v ${name}`], { encoding: "utf8" }).trim(),
        path.join(PATH, name),
      );
    }
    // Filter the environment so that commands cannot access the developer's Cloudflare account. Also drop
    // `NODE_TEST_CONTEXT`, which would make an app's `node --test` run no tests.
    const inherited = Object.entries(process.env).filter(
      ([name]) => !/^(CONCLAVE|CLOUDFLARE|CF|WRANGLER|CARGO|RUSTUP|NODE_TEST)_/.test(name),
    );
    // npx installs into npm's cache, so use a private cache that starts empty and is removed with the machine.
    const npm = {
      npm_config_cache: path.join(this.#temporary.path, "npm"),
      npm_config_audit: "false",
      npm_config_update_notifier: "false",
    };
    /** @type {NodeJS.ProcessEnv} */
    this.env = { ...Object.fromEntries(inherited), ...npm, PATH, TMPDIR, XDG_CONFIG_HOME, CONCLAVE_PORT: "0" };
    // If `npx conclave` cannot find the installed command, it must fail instead of downloading a package of that name.
    this.env.npm_config_yes = "false";
    const hook = new URL("cloudflare_limits/miniflare.mjs", import.meta.url);
    this.env.NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ""} --import=${hook}`;
  }

  /** @param {string} name */
  file(name) {
    return path.join(this.folder, name);
  }

  /** @param {string} name */
  read(name) {
    return fs.readFileSync(this.file(name), "utf8");
  }

  /** @param {string} name @param {string | Buffer} text */
  write(name, text) {
    fs.mkdirSync(path.dirname(this.file(name)), { recursive: true });
    fs.writeFileSync(this.file(name), text);
  }

  /**
   * Unpacks the named release packages into `node_modules`, and symlinks their declared dependencies from the
   * repository. This is a fast substitute for `npm install`.
   * @param {string[]} names
   */
  unpack(...names) {
    for (const name of names) {
      const folder = this.file(`node_modules/${name}`);
      unpack(findArchive(this.#release, name), folder);
      for (const dependency in JSON.parse(fs.readFileSync(path.join(folder, "package.json"), "utf8")).dependencies)
        this.link(dependency, folder);
    }
    return this;
  }

  /**
   * Symlinks a package from the repository's `node_modules` into `project`.
   * @param {string} name
   */
  link(name, project = this.folder) {
    const link = path.join(project, "node_modules", name);
    fs.mkdirSync(path.dirname(link), { recursive: true });
    if (!fs.existsSync(link)) fs.symlinkSync(path.join(root, "node_modules", name), link);
    return this;
  }

  /**
   * Creates a starter app and makes its folder the working directory. Its dependencies are symlinked, because
   * installing them would take longer than the test itself.
   */
  async initStarter(template = "chat") {
    Object.assign(this.env, { WRANGLER_SEND_METRICS: "false", CLOUDFLARE_CF_FETCH_ENABLED: "false", NO_COLOR: "1" });
    const options = ["--template", template, "--from", this.#release, "--no-install"];
    await this.unpack("conclave", "@conclave/client").run(0, "init", "app", ...options);
    fs.renameSync(this.file("node_modules"), this.file("app/node_modules"));
    this.folder = this.file("app");
    this.linkDependencies();
  }

  /**
   * Symlinks the dependencies in the project's `package.json` that are available in the repository, along with their
   * executables.
   */
  linkDependencies() {
    const { dependencies, devDependencies } = JSON.parse(this.read("package.json"));
    for (const name in { ...dependencies, ...devDependencies })
      if (fs.existsSync(path.join(root, "node_modules", name))) this.link(name);
    fs.symlinkSync(path.join(root, "node_modules/.bin"), this.file("node_modules/.bin"));
  }

  /**
   * Starts a command in its own process group, as a terminal does.
   * @param {string[]} command
   */
  spawn(command, Kind = Child) {
    const child = new Kind(command, { cwd: this.folder, env: this.env, detached: true });
    this.#children.push(child);
    return child;
  }

  /**
   * Starts a shell script. Any Conclave packages that it would download from npm come from `./packages` instead.
   * @param {string} script
   */
  shell(script) {
    return this.spawn(["sh", "-e", "-c", withLocalArchives(script)]);
  }

  /**
   * Starts the unpacked `conclave` CLI with the arguments `words`. `node` is the command line that launches Node.
   * @param {string[]} words
   */
  start(words, node = [process.execPath]) {
    return this.spawn([...node, "node_modules/conclave/conclave.mjs", ...words]);
  }

  /**
   * Runs the unpacked `conclave` CLI, asserts that it exits with `code`, and returns its output.
   * @param {number} code @param {...string} words
   */
  run(code, ...words) {
    return waitForExit(this.start(words), code);
  }

  async stopChildren() {
    await Promise.all(this.#children.splice(0).map((child) => signalGroup(child, "SIGKILL")));
  }

  /** Kills the child processes and deletes the machine's files. Fails if a Worker exceeded a Cloudflare limit. */
  async stop() {
    await limits.check(async () => {
      await this.stopChildren();
      this.#temporary.remove();
    });
  }
}

/**
 * Waits for a command to exit, asserts that its exit code is `code`, and returns its stdout and stderr.
 * @param {Child} child
 */
export async function waitForExit(child, code = 0) {
  const status = await child.ended;
  const output = [...child.lines, child.stderr].join("\n");
  assert.equal(status, code, output);
  return output;
}

/**
 * Waits until a server prints a line that matches `pattern`, and returns the first capture group.
 * @param {Child} child @param {RegExp} pattern
 */
async function waitForAddress(child, pattern) {
  const find = () => pattern.exec(stripVTControlCharacters(child.lines.join("\n")))?.[1];
  await until("the server's address", () => find() ?? child.process.exitCode ?? child.process.signalCode, INSTALL_MS);
  return find() ?? assert.fail([...child.lines, child.stderr].join("\n"));
}

/**
 * Waits until `conclave dev` is ready, and returns its address.
 * @param {Child} child
 */
export const waitUntilReady = (child) => waitForAddress(child, /^ready (.+)/m);

/**
 * Waits until Vite or wrangler is listening, and returns its origin.
 * @param {Child} child
 */
export const waitUntilServing = (child) => waitForAddress(child, /(?:Local:|Ready on) +(http:[^\s]+:\d+)/);

/**
 * Writes a probe file to each location in the user's project that stores secrets, and asserts that Vite's dev server
 * refuses to serve it.
 * @param {UserMachine} user @param {string} origin @param {...string} others Additional files that must not be served.
 */
export async function assertServesNoSecret(user, origin, ...others) {
  for (const name of [".conclave/secrets/probe.json", "backups/probe/registry/000000.page", ".env.probe", ...others]) {
    user.write(name, "{}");
    const { status } = await fetch(`${origin}/${name}`);
    fs.rmSync(user.file(name));
    assert.equal(status, 403, name);
  }
}

/**
 * Sends SIGINT to the command's process group. Resolves to the exit code once every process that shares the command's
 * output has exited.
 * @param {Child} child
 */
export const pressCtrlC = (child) => signalGroup(child, "SIGINT");

/** @param {Child} child @param {NodeJS.Signals} signal */
function signalGroup(child, signal) {
  try {
    if (child.process.pid !== undefined) process.kill(-child.process.pid, signal);
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code !== "ESRCH") throw error;
  }
  return child.ended;
}
