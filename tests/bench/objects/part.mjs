// Runs one part of the `AgentObject` benchmark, named by the first command-line argument.

import { isQuick } from "../support/figures.mjs";
import { BenchFixture } from "./fixture.mjs";

const SCALE = Number(process.env.CONCLAVE_BENCH_SCALE ?? (isQuick ? 0.05 : 1));

const { measure } = await import(`./${process.argv[2]}.mjs`);
const stage = new BenchFixture();
try {
  await measure(stage, (count) => Math.ceil(count * SCALE));
} catch (error) {
  console.error(error);
  process.exitCode = 1;
}
await stage.stop();
// Exit explicitly, because a failed part may have left pending work that keeps the process alive.
process.exit();
