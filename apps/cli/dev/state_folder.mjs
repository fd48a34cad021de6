// The folder where a local backend keeps its data, and the lock that keeps a second server out of it.

import fs from "node:fs";
import path from "node:path";
import { Failure } from "../shared/failure.mjs";
import { retryBriefly } from "./retry.mjs";

export class StateFolder {
  /**
   * The directory that serves as a lock, since Node has no file locks. It contains one file for each process that is
   * using the state, named after its process id.
   */
  #lockFolder;

  /**
   * Opens and locks the state folder, creating it if necessary. Rejects if another process is using it, because two
   * runtimes would assign the same ids.
   */
  static async open(/** @type {string} */ folder) {
    const state = new StateFolder(folder);
    // Register this process before checking for others, so that if two commands start simultaneously, at least one sees
    // the other.
    process.once("exit", state.registerProcess(process.pid));
    await retryBriefly(() => state.#checkNotInUse());
    return state;
  }

  /** @private */
  constructor(/** @type {string} */ folder) {
    this.folder = folder;
    this.objects = path.resolve(folder, "objects");
    this.#lockFolder = path.join(folder, "processes");
    for (const part of [this.objects, this.#lockFolder]) fs.mkdirSync(part, { recursive: true });
  }

  /**
   * Registers a process as using the state, and returns a function that unregisters it. workerd needs its own entry,
   * because it briefly outlives this process if this one is killed.
   */
  registerProcess(/** @type {number} */ pid) {
    const file = path.join(this.#lockFolder, String(pid));
    fs.writeFileSync(file, processStartTime(pid) ?? "");
    return () => fs.rmSync(file, { force: true });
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
    for (const pid of fs.readdirSync(this.#lockFolder).map(Number)) {
      if (!(pid > 0) || pid === process.pid) continue;
      const file = path.join(this.#lockFolder, String(pid));
      const recorded = fs.readFileSync(file, "utf8");
      const start = processStartTime(pid);
      // An empty file counts as in use, because its process may still be writing it.
      if (start !== undefined && (recorded === "" || recorded === start)) {
        throw new Failure(
          `process ${pid} is using the data in ${this.folder}: stop it, or use --state or --fresh.\nIf that process is unrelated to Conclave, delete ${file}.`,
        );
      }
      fs.rmSync(file, { force: true });
    }
  }
}

/**
 * Returns a process's start time, or `undefined` if it has exited. The time distinguishes it from a later process with
 * the same id, for example in a restarted container. It is only available on Linux, and is an empty string elsewhere.
 */
function processStartTime(/** @type {number} */ pid) {
  try {
    process.kill(pid, 0);
    if (process.platform !== "linux") return "";
    const line = fs.readFileSync(`/proc/${pid}/stat`, "utf8");
    // The fields after the program's name: the state is the first, and the start time the twentieth. See proc(5).
    const fields = line.slice(line.lastIndexOf(")") + 2).split(" ");
    // In a container, a killed process can stay listed as a zombie for ever.
    return fields[0] === "Z" ? undefined : fields[19];
  } catch (error) {
    return /** @type {NodeJS.ErrnoException} */ (error).code === "EPERM" ? "" : undefined;
  }
}
