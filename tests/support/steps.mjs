// Measures work by execution counts instead of elapsed time. V8 counts how often each function and block runs, but not
// the work inside a regular expression. Load the code under test with `import()`, because V8 may not instrument code
// that was compiled before this file runs.

import { Session } from "node:inspector/promises";

const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });

/**
 * Runs `work`, and returns the number of function and block executions in the scripts that match `scripts` (by default,
 * the client and its dependencies).
 * @param {() => unknown} work
 */
export async function countSteps(work, scripts = /web-client|node_modules/) {
  await session.post("Profiler.takePreciseCoverage");
  await work();
  const { result } = await session.post("Profiler.takePreciseCoverage");
  return result
    .filter(({ url }) => scripts.test(url))
    .flatMap(({ functions }) => functions.flatMap(({ ranges }) => ranges))
    .reduce((sum, { count }) => sum + count, 0);
}
