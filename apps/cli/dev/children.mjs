// Starts the server's processes, and makes sure that none of them outlives this one.

/** @import { ChildProcess, StdioOptions } from "node:child_process" */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { types } from "node:util";
import { STOP_SIGNALS } from "../shared/terminal.mjs";

/**
 * Node cannot ask the system to kill a child with its parent. So a shell reads the children's ids, one line after each
 * change. Its input ends when this process ends, even by SIGKILL, and it then kills those of the last line.
 */
const WATCHDOG = 'while read -r line; do ids=$line; done; [ -z "$ids" ] || kill -9 $ids 2>/dev/null';

export class Children {
  /** Aborted with an error, or with a text that says why the server ends as it should. */
  #stop = new AbortController();
  /** @type {Map<ChildProcess, Promise<string>>} */
  #running = new Map();
  // Opening `process.stderr` makes a pipe non-blocking for all who share it. Passing it to a child undoes that.
  #watchdog =
    process.platform === "win32"
      ? undefined
      : spawn("/bin/sh", ["-c", WATCHDOG], { stdio: ["pipe", "ignore", process.stderr] });

  /** Runs `start`, then waits for Ctrl-C or `stop`. Fails if `start` fails. Leaves no process running. */
  static async supervise(/** @type {(children: Children) => Promise<void>} */ start) {
    const children = new Children();
    const stopped = once(children.signal, "abort");
    for (const name of STOP_SIGNALS) process.on(name, () => children.stop(name));
    // The server works without the watchdog, which Ctrl-C also ends.
    for (const part of [children.#watchdog, children.#watchdog?.stdin]) part?.on("error", () => {});
    start(children).catch((error) => children.stop(error));
    await stopped;
    // After SIGTERM, workerd waits for open streams for ever. Killing it is safe: every confirmed write is on disk.
    for (const child of children.#running.keys()) child.kill("SIGKILL");
    await Promise.all(children.#running.values());
    children.#watchdog?.stdin.end();
    if (types.isNativeError(children.signal.reason)) throw children.signal.reason;
  }

  /** Aborted when the server begins to end. */
  get signal() {
    return this.#stop.signal;
  }

  /** Ends the server. Only the first reason counts, and an error makes `supervise` fail. */
  stop(/** @type {unknown} */ reason) {
    this.#stop.abort(reason);
  }

  /**
   * Starts a program, unless the server is ending. `ended` resolves with a text such as `exit code 1`.
   * @param {string} program @param {string[]} args @param {{ stdio: StdioOptions, env?: NodeJS.ProcessEnv }} options
   */
  start(program, args, options) {
    this.signal.throwIfAborted();
    const child = spawn(program, args, options);
    const ended = once(child, "exit")
      .then(
        ([code, signal]) => String(signal ?? `exit code ${code}`),
        (error) => String(error.message),
      )
      .finally(() => {
        this.#running.delete(child);
        this.#tellWatchdog();
      });
    this.#running.set(child, ended);
    this.#tellWatchdog();
    return { child, ended };
  }

  #tellWatchdog() {
    this.#watchdog?.stdin.write(`${[...this.#running.keys()].map(({ pid }) => pid).join(" ")}\n`);
  }
}
