// The folder where a local backend keeps its data. `cargo xtask dev` keeps the objects in the same layout.

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { Failure } from "../shared/failure.mjs";

export class State {
  /** Has one file for each process that uses the state, named by its id. Node has no file locks. */
  #users;

  /** Creates the folder if necessary. Fails if another process uses it, because two runtimes would give out the same ids. */
  constructor(/** @type {string} */ folder) {
    this.folder = folder;
    this.objects = path.resolve(folder, "objects");
    this.#users = path.join(folder, "processes");
    for (const part of [this.objects, this.#users]) fs.mkdirSync(part, { recursive: true });
    // Write first and look afterwards. Of two commands that start together, at least one then sees the other.
    this.shareWith(process.pid);
    for (const pid of fs
      .readdirSync(this.#users)
      .map(Number)
      .filter((pid) => pid > 0 && pid !== process.pid)) {
      const file = path.join(this.#users, String(pid));
      if (isRunning(pid)) {
        throw new Failure(
          `process ${pid} uses the data in ${folder}: stop it, or use --state or --fresh.\nIf it is another program, delete ${file}.`,
        );
      }
      fs.rmSync(file, { force: true });
    }
  }

  /** Records that a process uses the state. workerd needs its own record: it lives on if this process is killed. */
  shareWith(/** @type {number} */ pid) {
    const file = path.join(this.#users, String(pid));
    fs.writeFileSync(file, "");
    process.once("exit", () => fs.rmSync(file, { force: true }));
  }

  /**
   * Returns the deployment's identifier, or nothing for data that another tool wrote. A new state gets `wanted`, or a random one.
   * Browsers store agents by identifier, so the agents of an earlier backend on this port do not get in the way.
   */
  identifier(wanted = `local-${randomBytes(6).toString("hex")}`) {
    const file = path.join(this.folder, "identifier");
    if (fs.readdirSync(this.objects).length === 0) fs.writeFileSync(file, wanted);
    return fs.existsSync(file) ? fs.readFileSync(file, "utf8") : undefined;
  }
}

function isRunning(/** @type {number} */ pid) {
  try {
    // In a container, a killed process can stay listed as a zombie for ever.
    return (
      process.kill(pid, 0) &&
      !(process.platform === "linux" && /^State:\s+Z/m.test(fs.readFileSync(`/proc/${pid}/status`, "utf8")))
    );
  } catch (error) {
    return /** @type {NodeJS.ErrnoException} */ (error).code === "EPERM";
  }
}
