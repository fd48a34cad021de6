// Reads the status of a process or thread from `/proc`. Linux only.

import fs from "node:fs";

/** The length of a kernel clock tick, in milliseconds. `USER_HZ` is 100 on Linux. */
const TICK_MS = 10;

/**
 * Parses the `stat` file in `folder`, such as `/proc/PID`. Returns the state letter, the parent's PID as a string, and
 * the CPU time (user plus system), or `undefined` if the task does not exist.
 * @param {string} folder
 */
export function readProcStat(folder) {
  try {
    const text = fs.readFileSync(`${folder}/stat`, "latin1");
    // The task's name is in parentheses, and may itself contain spaces and parentheses.
    const fields = text.slice(text.lastIndexOf(") ") + 2).split(" ");
    return { state: fields[0], parent: fields[1], cpuMs: (Number(fields[11]) + Number(fields[12])) * TICK_MS };
  } catch {
    // Expected if the task has exited or the system is not Linux.
    return undefined;
  }
}
