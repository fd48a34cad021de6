// Reads a process's CPU time, which measures request cost regardless of other load. Linux only.

import fs from "node:fs";

/** The kernel's unit of process time, in milliseconds. USER_HZ is 100 on every Linux. */
const TICK_MS = 10;

/** Returns a process's user plus system time in milliseconds, or `undefined` if it is unavailable. */
export function cpuMs(pid) {
  try {
    const fields = fs.readFileSync(`/proc/${pid}/stat`, "latin1").split(") ")[1].split(" ");
    return (Number(fields[11]) + Number(fields[12])) * TICK_MS;
  } catch {
    return undefined;
  }
}
