// Starts the server's processes, and makes sure that none of them outlives this one.

/** @import { ChildProcess, StdioOptions } from "node:child_process" */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { types } from "node:util";
import { STOP_SIGNALS } from "../shared/terminal.mjs";

/**
 * A shell script that kills the child processes when this process dies, because Node cannot ask the OS to do so. It
 * receives a line with the children's process ids after every change. Its input closes when this process exits, even on
 * SIGKILL, and it then kills the processes on the last line.
 */
const WATCHDOG = 'while read -r line; do ids=$line; done; [ -z "$ids" ] || kill -9 $ids 2>/dev/null';

export class ChildProcesses {
  /** Aborted to shut the server down. The reason is an error after a failure, or a string for a normal shutdown. */
  #stop = new AbortController();
  /** @type {Map<ChildProcess, Promise<string>>} */
  #running = new Map();
  // If standard error is a pipe, opening `process.stderr` makes it non-blocking for every process that shares it.
  // Passing it to a child undoes that.
  #watchdog =
    process.platform === "win32"
      ? undefined
      : spawn("/bin/sh", ["-c", WATCHDOG], { stdio: ["pipe", "ignore", process.stderr] });

  /** Runs `start`, then waits for Ctrl-C or `stop` and kills all child processes. Rejects if `start` fails. */
  static async supervise(/** @type {(children: ChildProcesses) => Promise<void>} */ start) {
    const children = new ChildProcesses();
    const stopped = once(children.signal, "abort");
    for (const name of STOP_SIGNALS) process.on(name, () => children.stop(name));
    // Ignore the watchdog's errors: the server works without it, and Ctrl-C terminates it too.
    for (const part of [children.#watchdog, children.#watchdog?.stdin]) part?.on("error", () => {});
    start(children).catch((error) => children.stop(error));
    await stopped;
    // After SIGTERM, workerd waits indefinitely for open streams. SIGKILL is safe, because every acknowledged write is
    // already on disk.
    for (const child of children.#running.keys()) child.kill("SIGKILL");
    await Promise.all(children.#running.values());
    children.#watchdog?.stdin.end();
    if (types.isNativeError(children.signal.reason)) throw children.signal.reason;
  }

  /** A signal that aborts when the server starts shutting down. */
  get signal() {
    return this.#stop.signal;
  }

  /** Shuts the server down. Only the first call has an effect. If `reason` is an error, `supervise` rejects with it. */
  stop(/** @type {unknown} */ reason) {
    this.#stop.abort(reason);
  }

  /**
   * Spawns a child process, or throws if the server is shutting down. The returned `ended` resolves with a description
   * such as `exit code 1`.
   * @param {string} program
   * @param {string[]} args
   * @param {{ stdio: StdioOptions, env?: NodeJS.ProcessEnv }} options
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
        this.#notifyWatchdog();
      });
    this.#running.set(child, ended);
    this.#notifyWatchdog();
    return { child, ended };
  }

  #notifyWatchdog() {
    this.#watchdog?.stdin.write(`${[...this.#running.keys()].map(({ pid }) => pid).join(" ")}\n`);
  }
}
