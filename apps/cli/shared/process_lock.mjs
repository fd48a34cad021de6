// A lock between processes. Node has no file locks, so it is a folder with one file for each process that holds it,
// named after its process id.

import fs from "node:fs";
import path from "node:path";

export class ProcessLock {
  #folder;

  /** Creates the lock's folder if necessary. */
  constructor(/** @type {string} */ folder) {
    this.#folder = folder;
    fs.mkdirSync(folder, { recursive: true });
  }

  /**
   * Registers a process as a holder, and returns a function that unregisters it. Register before checking for other
   * holders, so that if two commands start simultaneously, at least one sees the other.
   */
  register(/** @type {number} */ pid) {
    const file = path.join(this.#folder, String(pid));
    fs.writeFileSync(file, processStartTime(pid) ?? "");
    return () => fs.rmSync(file, { force: true });
  }

  /** Returns another running process that holds the lock, if any, and the file that registers it. */
  findOtherHolder() {
    for (const pid of fs.readdirSync(this.#folder).map(Number)) {
      if (!(pid > 0) || pid === process.pid) continue;
      const file = path.join(this.#folder, String(pid));
      const recorded = readIfExists(file);
      if (recorded === undefined) continue;
      const start = processStartTime(pid);
      // An empty file counts as in use, because its process may still be writing it.
      if (start !== undefined && (recorded === "" || recorded === start)) return { pid, file };
      fs.rmSync(file, { force: true });
    }
    return undefined;
  }
}

/** Reads a holder's file, or returns `undefined` if the holder has just unregistered. */
function readIfExists(/** @type {string} */ file) {
  try {
    return fs.readFileSync(file, "utf8");
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code === "ENOENT") return undefined;
    throw error;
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
