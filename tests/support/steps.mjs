// Measures work without a clock. V8 counts how often each function and each block runs, but not the work inside a
// regular expression. Load the code to measure with `import()`, because V8 may not count what it has compiled before
// this file runs.

import { Session } from "node:inspector/promises";

const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });

/** Counts the steps of the client and its libraries during `work`. @param {() => unknown} work */
export async function countSteps(work, scripts = /web-client|node_modules/) {
  await session.post("Profiler.takePreciseCoverage");
  await work();
  const { result } = await session.post("Profiler.takePreciseCoverage");
  return result
    .filter(({ url }) => scripts.test(url))
    .flatMap(({ functions }) => functions.flatMap(({ ranges }) => ranges))
    .reduce((sum, { count }) => sum + count, 0);
}
