// Detects when this process and all of its descendants are idle, however slow or busy the machine is. Linux only.

import fs from "node:fs";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { readProcStat } from "../stat.mjs";
import { until } from "../until.mjs";

/**
 * The observation window. The processes count as idle if together they use at most `QUIET_CPU_MS` of CPU time during
 * it, and have no work left at its end.
 */
const QUIET_MS = 150;
const QUIET_CPU_MS = 10;
const DEADLINE_MS = 120_000;

const OWN_PID = String(process.pid);

/**
 * Lists the processes in `/proc`, or the threads in `/proc/PID/task`.
 * @param {string} folder
 */
function listTasks(folder) {
  return fs
    .readdirSync(folder)
    .filter(Number)
    .flatMap((id) => {
      const stat = readProcStat(`${folder}/${id}`);
      return stat ? { id, ...stat } : [];
    });
}

/** @param {string} pid @returns {string[]} */
function descendantsOf(pid, all = listTasks("/proc")) {
  return all.filter(({ parent }) => parent === pid).flatMap(({ id }) => [id, ...descendantsOf(id, all)]);
}

/**
 * Whether any thread of the process, other than the calling one, is runnable (R) or blocked on the disk (D). Such a
 * thread may use no CPU time even though it has work to do.
 * @param {string} pid
 */
const hasWork = (pid) =>
  listTasks(`/proc/${pid}/task`).some(({ id, state }) => id !== OWN_PID && (state === "R" || state === "D"));

/** @param {() => number} progress */
async function isQuiet(progress) {
  const pids = descendantsOf(OWN_PID);
  const all = [OWN_PID, ...pids];
  const usedMs = () => all.reduce((sum, pid) => sum + (readProcStat(`/proc/${pid}`)?.cpuMs ?? 0), 0);
  const progressBefore = progress();
  const beforeMs = usedMs();
  await sleep(QUIET_MS);
  if (usedMs() - beforeMs > QUIET_CPU_MS || descendantsOf(OWN_PID).join() !== pids.join()) return false;
  // Look twice, because a thread can pass its work to one that the first scan has already visited.
  if (all.some(hasWork) || all.some(hasWork)) return false;
  // Receive whatever the other processes sent while this one was not running.
  await nextTurn();
  await nextTurn();
  return progress() === progressBefore;
}

/**
 * Resolves when this process and its descendants are idle. Rejects after two minutes. `progress` is an optional counter
 * of activity that takes too little CPU time to be noticed, such as a relay's traffic.
 */
export function waitUntilQuiet(progress = () => 0) {
  return until("every process to be quiet", () => isQuiet(progress), DEADLINE_MS, 0);
}
