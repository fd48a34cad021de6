// Detects when all of a benchmark's processes are idle, regardless of how slow or busy the machine is. Linux only.

import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../../support/until.mjs";
import { cpuMs } from "./cpu.mjs";
import { readProcStat } from "../../support/stat.mjs";

/**
 * The observation window. The processes count as idle if together they use at most `QUIET_CPU_MS` of CPU time during
 * it.
 */
const QUIET_MS = 150;
const QUIET_CPU_MS = 10;
const DEADLINE_MS = 120_000;

/** Lists the processes in `/proc`, or the threads in `/proc/PID/task`. */
function listTasks(folder) {
  return fs
    .readdirSync(folder)
    .filter(Number)
    .flatMap((id) => {
      const stat = readProcStat(`${folder}/${id}`);
      return stat ? { id, ...stat } : [];
    });
}

function descendantsOf(pid, all = listTasks("/proc")) {
  return all.filter(({ parent }) => parent === pid).flatMap(({ id }) => [id, ...descendantsOf(id, all)]);
}

/**
 * Whether any thread of the process is runnable (R) or blocked on the disk (D). Such a thread may use no CPU time even
 * though it has work to do.
 */
const hasWork = (pid) => listTasks(`/proc/${pid}/task`).some(({ state }) => state === "R" || state === "D");

async function isQuiet() {
  const pids = descendantsOf(String(process.pid));
  const usedMs = () => pids.reduce((sum, pid) => sum + cpuMs(pid), 0);
  const beforeMs = usedMs();
  await sleep(QUIET_MS);
  const hasSameProcesses = descendantsOf(String(process.pid)).join() === pids.join();
  return hasSameProcesses && !pids.some(hasWork) && usedMs() - beforeMs <= QUIET_CPU_MS;
}

/** Resolves when all descendants of this process are idle. Rejects after two minutes. */
export function waitUntilQuiet() {
  return until("every process to be quiet", isQuiet, DEADLINE_MS, 0);
}
