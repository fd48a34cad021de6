// Reads a process's CPU time, which measures request cost regardless of other load. Linux only.

import { readProcStat } from "../../support/stat.mjs";

/** Returns a process's user plus system time in milliseconds, or `undefined` if it is unavailable. */
export function cpuMs(pid) {
  return readProcStat(`/proc/${pid}`)?.cpuMs;
}
