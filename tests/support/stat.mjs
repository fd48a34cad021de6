// Reads what the kernel says of a process or a thread. Linux only.

import fs from "node:fs";

/** The kernel's unit of process time, in milliseconds. USER_HZ is 100 on every Linux. */
const TICK_MS = 10;

/**
 * Parses `stat` in `folder`, such as `/proc/PID`: the letter of the state, the parent's id as text, and user plus
 * system time. Returns `undefined` if there is no such task.
 * @param {string} folder
 */
export function readProcStat(folder) {
  try {
    const text = fs.readFileSync(`${folder}/stat`, "latin1");
    // The task's name is in brackets, and may itself have spaces and brackets.
    const fields = text.slice(text.lastIndexOf(") ") + 2).split(" ");
    return { state: fields[0], parent: fields[1], cpuMs: (Number(fields[11]) + Number(fields[12])) * TICK_MS };
  } catch {
    // Expected: it has ended, or this is not Linux.
    return undefined;
  }
}
