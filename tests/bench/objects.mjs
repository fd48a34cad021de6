// `cargo xtask bench objects`: measures the cost of an `AgentObject` with a long history and many users.
// tests/bench/README.md explains the result rows. `CONCLAVE_BENCH_SCALE` multiplies the numbers of users and posts.

import { fork } from "node:child_process";
import { once } from "node:events";
import { checkCount, chosenParts } from "./support/figures.mjs";

/**
 * Runs one part of the benchmark in its own process. A failure is reported as an exceeded budget, so that the other
 * parts' results are kept.
 */
async function run(part) {
  const [status] = await once(
    fork(new URL("objects/part.mjs", import.meta.url), [part, ...process.argv.slice(2)]),
    "exit",
  );
  checkCount(`the part \`${part}\` has failed`, Number(status !== 0), "errors", { goal: 0 });
}

for (const part of chosenParts(["wakes", "crowd", "absence", "flood", "memory", "depth", "capacity"])) await run(part);
