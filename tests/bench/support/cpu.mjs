// Reads a process's CPU time, which measures request cost regardless of other load. Linux only.

import fs from "node:fs";
import { readProcStat } from "../../support/stat.mjs";

/** Returns a process's user plus system time in milliseconds, or `undefined` if it is unavailable. */
export function cpuMs(pid) {
  return readProcStat(`/proc/${pid}`)?.cpuMs;
}

/**
 * Like `cpuMs`, but not rounded to clock ticks of 10 ms, for short measurements. It omits threads that have exited, and
 * throws if the process has.
 */
export function preciseCpuMs(pid) {
  const threads = fs.readdirSync(`/proc/${pid}/task`);
  const nanoseconds = (thread) => Number.parseInt(fs.readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "latin1"));
  return threads.reduce((sum, thread) => sum + nanoseconds(thread), 0) / 1e6;
}
