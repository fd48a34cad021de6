// Runs the part of the benchmark that its first argument names.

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
// A part that has failed may still be waiting for something.
process.exit();
