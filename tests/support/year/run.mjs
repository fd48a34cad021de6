// Lets tests run the simulated year (`main.mjs`) in a child process.

import fs from "node:fs";
import os from "node:os";
import { fileURLToPath } from "node:url";
import { Child } from "../machine.mjs";
import { until } from "../until.mjs";

const MAIN = fileURLToPath(new URL("main.mjs", import.meta.url));

/**
 * The last seed of the quick test run. `agents/simulated_year` starts at the next seed, because a full run includes the
 * quick run.
 */
export const QUICK_YEARS = 5;

/**
 * A shell script that runs its arguments as a command, and kills the command when standard input closes. It is needed
 * because the signal that stops the tests does not reach a detached process.
 */
const WITH_WATCHDOG = `exec 3<&0; (read -r _ <&3; kill -KILL 0) >/dev/null 2>&1 & exec "$@"`;

/**
 * Simulates one year for each seed from `first` to `last`. Returns the number of replies that the shop posted, and the
 * number of years that reached each limit. Throws at the first failing year, with the simulation's report as the
 * message. With `background`, the simulation runs at the lowest priority.
 * @param {number} first @param {number} last
 * @param {{ mistake?: string, background?: boolean, signal?: AbortSignal }} options
 * @returns {Promise<{ replies: number, limits: Record<string, number> }>}
 */
export async function simulateYears(first, last, { mistake, background, signal }) {
  const args = [MAIN, String(first), String(last), ...(mistake ? ["--mistake", mistake] : [])];
  const child = new Child(["sh", "-c", WITH_WATCHDOG, "sh", process.execPath, ...args], { signal, detached: true });
  const { pid } = child.process;
  const [status] = await Promise.all([child.ended, background && pid && lowerPriority(pid)]);
  if (status !== 0) throw new Error(child.stderr || "the year was killed");
  return JSON.parse(child.lines.join("\n"));
}

/**
 * Gives the lowest priority to a session leader and to its session. Both are needed because Linux may divide CPU time
 * between sessions before it considers their processes (see autogroups in `man 7 sched`), and each browser runs in its
 * own session.
 * @param {number} pid
 */
async function lowerPriority(pid) {
  const lowest = os.constants.priority.PRIORITY_LOW;
  os.setPriority(pid, lowest);
  await until("the session's priority to change", () => {
    try {
      fs.writeFileSync(`/proc/${pid}/autogroup`, String(lowest));
      return true;
    } catch (error) {
      // Retry on `EAGAIN`, because only root may change autogroup priorities more than ten times a second. Any other
      // error means that this system does not support autogroups.
      return /** @type {NodeJS.ErrnoException} */ (error).code !== "EAGAIN";
    }
  });
}
