// `cargo xtask bench objects`: what an `AgentObject` costs when it is old and has many users. tests/bench/README.md
// explains the rows. `CONCLAVE_BENCH_SCALE` multiplies the numbers of users and posts.

import { fork } from "node:child_process";
import { once } from "node:events";
import { checkCount, chosenParts } from "./support/figures.mjs";

/** Each part has its own process. One that fails exceeds a budget, so that the others' figures are kept. */
async function run(part) {
  const [status] = await once(
    fork(new URL("objects/part.mjs", import.meta.url), [part, ...process.argv.slice(2)]),
    "exit",
  );
  checkCount(`the part \`${part}\` has failed`, Number(status !== 0), "errors", { goal: 0 });
}

for (const part of chosenParts(["wakes", "crowd", "absence", "flood", "memory", "depth", "capacity"])) await run(part);
