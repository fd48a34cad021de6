// Runs `main.mjs` for a test.

import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { until } from "../until.mjs";

const MAIN = fileURLToPath(new URL("main.mjs", import.meta.url));

/** Runs its arguments, and kills them when its input ends. The signal that ends the tests does not reach a detached process. */
const WITH_WATCHDOG = `exec 3<&0; (read -r _ <&3; kill -KILL 0) >/dev/null 2>&1 & exec "$@"`;

/**
 * Lives the years of these seeds, and returns how many requests had each outcome. The first year that fails makes it throw, with the
 * program's report as the message. With `threads`, it lives the lives of threads, and returns the counts of `threads/colours.mjs`.
 * In the `background`, it gets a core only while no other test wants it.
 * @param {number} first @param {number} last
 * @param {{ mistake?: string, threads?: boolean, background?: boolean, signal?: AbortSignal }} options
 * @returns {Promise<Record<string, number>>}
 */
export async function liveYears(first, last, { mistake, threads, background, signal }) {
  const args = [MAIN, String(first), String(last), ...(mistake ? ["--mistake", mistake] : [])];
  if (threads) args.push("--threads");
  const child = spawn("sh", ["-c", WITH_WATCHDOG, "sh", process.execPath, ...args], { signal, detached: true });
  const [[code], counts, report] = await Promise.all([
    once(child, "exit"),
    text(child.stdout),
    text(child.stderr),
    background && child.pid && lowerPriority(child.pid),
  ]);
  if (code !== 0) throw new Error(report || "the year was killed");
  return JSON.parse(counts);
}

/**
 * Gives the lowest priority to a process that leads a session. Linux may share the cores between sessions before it looks at their
 * processes (autogroups, in `man 7 sched`), and each browser has a session of its own. So the session gets that priority too.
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
