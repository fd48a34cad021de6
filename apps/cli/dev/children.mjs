// Runs the server's processes together: when one ends or the user stops the command, all of them end.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { Failure } from "../shared/failure.mjs";

/** How long starting may take, in milliseconds. */
const START_DEADLINE_MS = 60_000;

export class Children {
  /** Aborted with a `Failure`, or with the name of the signal that stopped the command. */
  #stop = new AbortController();
  /** @type {Promise<unknown>[]} */
  #endings = [];

  /** Runs `start`, then waits for Ctrl-C. Fails if `start` fails or a process ends by itself. Leaves no process running. */
  static async supervise(/** @type {(children: Children) => Promise<void>} */ start) {
    const children = new Children();
    const stop = children.#stop;
    for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(name, () => stop.abort(name));
    process.once("exit", () => stop.abort());
    const late = setTimeout(
      () => stop.abort(new Failure("the backend did not start within a minute")),
      START_DEADLINE_MS,
    ).unref();
    start(children).then(
      () => clearTimeout(late),
      (error) => stop.abort(error),
    );
    await once(stop.signal, "abort");
    await Promise.all(children.#endings);
    if (stop.signal.reason instanceof Error) throw stop.signal.reason;
  }

  /**
   * Starts a program. `firstLine` is the first line that it writes to the descriptor `reportsOn`. Its other output goes to
   * standard error.
   * @param {string} program @param {string[]} args
   * @param {{ reportsOn: 1 | 3, env: NodeJS.ProcessEnv, whenEnded: string }} options
   */
  start(program, args, { reportsOn, env, whenEnded }) {
    /** @type {import("node:child_process").StdioOptions} */
    const stdio = ["ignore", 2, 2];
    stdio[reportsOn] = "pipe";
    // After SIGTERM, workerd waits for open streams for ever. Killing it is safe: every confirmed write is on disk.
    const child = spawn(program, args, { stdio, env, signal: this.#stop.signal, killSignal: "SIGKILL" });
    const fail = (/** @type {unknown} */ how) => this.#stop.abort(new Failure(`${whenEnded} (${how})`));
    child.on("error", (error) => fail(error.message));
    child.on("exit", (code, signal) => fail(signal ?? `exit code ${code}`));
    this.#endings.push(new Promise((resolve) => child.on("close", resolve)));
    const lines = createInterface({ input: /** @type {NodeJS.ReadableStream} */ (child.stdio[reportsOn]) });
    return { pid: child.pid, firstLine: once(lines, "line").then(([line]) => String(line)) };
  }
}
