// Makes the process that preloads this file print its CPU time and peak memory when it exits.

import fs from "node:fs";

process.on("exit", () => {
  const { user, system } = process.cpuUsage();
  // `resourceUsage().maxRSS` would include the memory of the parent process.
  const [, peakKiB] = /VmHWM:\s*(\d+)/.exec(fs.readFileSync("/proc/self/status", "latin1"));
  fs.writeSync(2, `\n${JSON.stringify({ cpuMs: (user + system) / 1_000, peakMiB: peakKiB / 1_024 })}\n`);
});
