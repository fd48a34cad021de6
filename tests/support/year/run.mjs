// Runs `main.mjs` for a test.

import fs from "node:fs";
import os from "node:os";
import { fileURLToPath } from "node:url";
import { Child } from "../machine.mjs";
import { until } from "../until.mjs";

const MAIN = fileURLToPath(new URL("main.mjs", import.meta.url));

/**
 * The last seed of the quick run. `agents/simulated_year` begins after it, because a whole run includes the quick one.
 */
export const QUICK_YEARS = 5;

/**
 * Runs its arguments, and kills them when its input ends. The signal that ends the tests does not reach a detached
 * process.
 */
const WITH_WATCHDOG = `exec 3<&0; (read -r _ <&3; kill -KILL 0) >/dev/null 2>&1 & exec "$@"`;

/**
 * Lives the years of these seeds. Returns how many replies the shop has posted, and how many years met each limit. The
 * first year that fails makes it throw, with the program's report as the message. In the `background`, it runs at the
 * lowest priority.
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
 * Gives the lowest priority to a process that leads a session. Linux may share the cores between sessions before it
 * looks at their processes (autogroups, in `man 7 sched`), and each browser has a session of its own. So the session
 * gets that priority too.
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
      // Only root may make more than ten such changes a second. Any other error says that this system offers none.
      return /** @type {NodeJS.ErrnoException} */ (error).code !== "EAGAIN";
    }
  });
}
