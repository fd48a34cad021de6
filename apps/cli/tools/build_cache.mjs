// The checkout in the user's cache folder in which `npx git+URL init` builds the release.
//
// npm's own copy of the repository is no place to build: it lacks `package-lock.json`, it is inside `node_modules`,
// where Node does not run TypeScript, and npx replaces it for each new commit. In a lasting checkout, a build continues
// after an interruption, and a new commit rebuilds only what has changed.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { setTimeout } from "node:timers/promises";
import { CHECKSUMS } from "../init/release_folder.mjs";
import { Failure } from "../shared/failure.mjs";
import { ProcessLock } from "../shared/process_lock.mjs";

/** The longest pause between two attempts to lock the cache, in milliseconds. */
const PAUSE_MS_MAX = 500;

export class BuildCache {
  #folder = path.resolve(process.env.XDG_CACHE_HOME || path.join(os.homedir(), ".cache"), "conclave");
  checkout = path.join(this.#folder, "checkout");
  packages = path.join(this.checkout, "target/packages");
  /** The entry point of the checkout's `conclave` command. */
  command = path.join(this.checkout, "apps/cli/conclave.mjs");
  /** The file that names the commit of `packages`. It exists only after a complete build. */
  #stamp = path.join(this.checkout, "target/packages.commit");
  #lock = new ProcessLock(path.join(this.#folder, "processes"));

  /** Waits until no other command is using the cache, and locks it until this process exits. */
  static async open() {
    const cache = new BuildCache();
    for (let attempt = 0; ; attempt += 1) {
      const unlock = cache.#lock.register(process.pid);
      const holder = cache.#lock.findOtherHolder();
      if (holder === undefined) {
        process.once("exit", unlock);
        return cache;
      }
      unlock();
      if (attempt === 0) console.error(`Waiting for process ${holder.pid}, which is using ${cache.#folder}.`);
      // The pause is random so that two commands that started together do not keep meeting.
      await setTimeout(Math.random() * PAUSE_MS_MAX);
    }
  }

  /** Returns whether `packages` contains the complete release of `commit`. */
  hasRelease(/** @type {string} */ commit) {
    const isComplete = [this.#stamp, path.join(this.packages, CHECKSUMS)].every((file) => fs.existsSync(file));
    return isComplete && fs.readFileSync(this.#stamp, "utf8") === commit;
  }

  /** Builds the release of `commit`, which it fetches from the first of `urls` that works. */
  async buildRelease(/** @type {string[]} */ urls, /** @type {string} */ commit) {
    fs.mkdirSync(this.checkout, { recursive: true });
    this.#git("init", "--quiet");
    this.#fetch(urls, commit);
    fs.rmSync(this.#stamp, { force: true });
    this.#git("checkout", "--quiet", "--force", "--detach", commit);
    const cargo = spawn("cargo", ["xtask", "release"], { cwd: this.checkout, stdio: ["ignore", 2, 2] });
    // The build outlives this process if only this one is killed.
    if (cargo.pid !== undefined) cargo.once("exit", this.#lock.register(cargo.pid));
    const [status] = await once(cargo, "exit");
    if (status !== 0)
      throw new Failure(`the build failed; run this again to continue it, or delete ${this.#folder} to start afresh`);
    fs.writeFileSync(this.#stamp, commit);
  }

  #fetch(/** @type {string[]} */ [url, ...others], /** @type {string} */ commit) {
    try {
      this.#git("fetch", "--quiet", "--depth=1", "--", url, commit);
    } catch (error) {
      if (others.length === 0) throw error;
      this.#fetch(others, commit);
    }
  }

  /** Runs git in the checkout. The explicit folders keep it out of any other repository, such as one in `~`. */
  #git(/** @type {string[]} */ ...args) {
    const { status, stderr, error } = spawnSync("git", ["--git-dir=.git", "--work-tree=.", ...args], {
      cwd: this.checkout,
      env: { ...process.env, GIT_TERMINAL_PROMPT: "0" },
      encoding: "utf8",
    });
    if (status !== 0) throw new Failure(`\`git ${args[0]}\` failed in ${this.checkout}:\n${error ?? stderr.trim()}`);
  }
}
