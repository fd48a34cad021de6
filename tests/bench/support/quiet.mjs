// Finds out when the processes of a benchmark have nothing left to do, however slow or busy the machine is. Linux only.

import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../../support/until.mjs";
import { cpuMs } from "./cpu.mjs";
import { readProcStat } from "../../support/stat.mjs";

/** Quiet processes use at most `QUIET_CPU_MS` in `QUIET_MS`. */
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

/** A thread that waits for a core (R) or for the disk (D) uses no CPU time, but has work. */
const hasWork = (pid) => listTasks(`/proc/${pid}/task`).some(({ state }) => state === "R" || state === "D");

async function isQuiet() {
  const pids = descendantsOf(String(process.pid));
  const usedMs = () => pids.reduce((sum, pid) => sum + cpuMs(pid), 0);
  const beforeMs = usedMs();
  await sleep(QUIET_MS);
  const hasSameProcesses = descendantsOf(String(process.pid)).join() === pids.join();
  return hasSameProcesses && !pids.some(hasWork) && usedMs() - beforeMs <= QUIET_CPU_MS;
}

/** Resolves when all processes that this one has started are quiet. Rejects after two minutes. */
export function waitUntilQuiet() {
  return until("every process to be quiet", isQuiet, DEADLINE_MS, 0);
}
