// Measures a command that runs in its own Node process, from start to exit. Linux only.

import assert from "node:assert/strict";
import { runOperator } from "../../support/operator.mjs";

/** The environment variable that makes a Node process print its usage as the last line of standard error. */
export const PRINT_USAGE = { NODE_OPTIONS: `--import=${import.meta.resolve("./print_usage.mjs")}` };

/** Returns the `cpuMs` and `peakMiB` of a process that ran with `PRINT_USAGE`. */
export const readUsage = (stderr) => JSON.parse(stderr.trim().split("\n").at(-1));

/** Runs `conclave operate`, and returns its usage and, as `result`, its JSON output. */
export async function measureOperator(url, ...words) {
  const { code, stdout, stderr } = await runOperator(url, [...words, "--json", "--yes"], PRINT_USAGE);
  assert.equal(code, 0, stdout + stderr);
  return { ...readUsage(stderr), result: JSON.parse(stdout) };
}
