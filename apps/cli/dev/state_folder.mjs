// The folder where a local backend keeps its data, and the lock that keeps a second server out of it.

import fs from "node:fs";
import path from "node:path";
import { Failure } from "../shared/failure.mjs";
import { ProcessLock } from "../shared/process_lock.mjs";
import { retryBriefly } from "./retry.mjs";

export class StateFolder {
  #lock;

  /**
   * Opens and locks the state folder, creating it if necessary. Rejects if another process is using it, because two
   * runtimes would assign the same ids.
   */
  static async open(/** @type {string} */ folder) {
    const state = new StateFolder(folder);
    process.once("exit", state.registerProcess(process.pid));
    await retryBriefly(() => state.#checkNotInUse());
    return state;
  }

  /** @private */
  constructor(/** @type {string} */ folder) {
    this.folder = folder;
    this.objects = path.resolve(folder, "objects");
    fs.mkdirSync(this.objects, { recursive: true });
    this.#lock = new ProcessLock(path.join(folder, "processes"));
  }

  /**
   * Registers a process as using the state, and returns a function that unregisters it. workerd needs its own entry,
   * because it briefly outlives this process if this one is killed.
   */
  registerProcess(/** @type {number} */ pid) {
    return this.#lock.register(pid);
  }

  /**
   * Returns the deployment identifier saved in the state folder, or `undefined` if another tool wrote the data. If the
   * folder has no data yet, `wanted` is saved first. Browsers store their agents under this identifier, so agents from
   * an earlier backend on the same port do not interfere.
   */
  loadOrInitDeploymentId(/** @type {string} */ wanted) {
    const file = path.join(this.folder, "identifier");
    if (fs.readdirSync(this.objects).length === 0) fs.writeFileSync(file, wanted);
    return fs.existsSync(file) ? fs.readFileSync(file, "utf8") : undefined;
  }

  #checkNotInUse() {
    const holder = this.#lock.findOtherHolder();
    if (holder === undefined) return;
    throw new Failure(
      `process ${holder.pid} is using the data in ${this.folder}: stop it, or use --state or --fresh.\nIf that process is unrelated to Conclave, delete ${holder.file}.`,
    );
  }
}
