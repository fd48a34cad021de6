// The folder where a local backend keeps its data, and the lock that keeps a second server out of it.

import fs from "node:fs";
import path from "node:path";
import { Failure } from "../shared/failure.mjs";
import { retryBriefly } from "./retry.mjs";

export class State {
  /** Has one file for each process that uses the state, named by its id. Node has no file locks. */
  #users;

  /** Creates the folder if necessary. Fails if another process uses it, because two runtimes would give out the same ids. */
  static async open(/** @type {string} */ folder) {
    const state = new State(folder);
    // Write first and look afterwards. Of two commands that start together, at least one then sees the other.
    process.once("exit", state.shareWith(process.pid));
    await retryBriefly(() => state.#checkNoOtherUser());
    return state;
  }

  /** @private */
  constructor(/** @type {string} */ folder) {
    this.folder = folder;
    this.objects = path.resolve(folder, "objects");
    this.#users = path.join(folder, "processes");
    for (const part of [this.objects, this.#users]) fs.mkdirSync(part, { recursive: true });
  }

  /**
   * Records that a process uses the state. Returns the function that removes the record.
   * workerd needs its own record: it lives for another moment if this process is killed.
   */
  shareWith(/** @type {number} */ pid) {
    const file = path.join(this.#users, String(pid));
    fs.writeFileSync(file, startOf(pid) ?? "");
    return () => fs.rmSync(file, { force: true });
  }

  /**
   * Returns the deployment's identifier, or nothing for data that another tool wrote. A new state gets `wanted`.
   * Browsers store agents by identifier, so the agents of an earlier backend on this port do not get in the way.
   */
  identifier(/** @type {string} */ wanted) {
    const file = path.join(this.folder, "identifier");
    if (fs.readdirSync(this.objects).length === 0) fs.writeFileSync(file, wanted);
    return fs.existsSync(file) ? fs.readFileSync(file, "utf8") : undefined;
  }

  #checkNoOtherUser() {
    for (const pid of fs.readdirSync(this.#users).map(Number)) {
      if (!(pid > 0) || pid === process.pid) continue;
      const file = path.join(this.#users, String(pid));
      const recorded = fs.readFileSync(file, "utf8");
      const start = startOf(pid);
      // The record is empty while its process writes it.
      if (start !== undefined && (recorded === "" || recorded === start)) {
        throw new Failure(
          `process ${pid} uses the data in ${this.folder}: stop it, or use --state or --fresh.\nIf it is another program, delete ${file}.`,
        );
      }
      fs.rmSync(file, { force: true });
    }
  }
}

/**
 * When a process started, or nothing if it has ended. The time tells it from a later process with the same id, such as
 * one in a restarted container. Only Linux gives the time; elsewhere it is empty.
 */
function startOf(/** @type {number} */ pid) {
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
