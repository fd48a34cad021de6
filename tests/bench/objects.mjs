// `cargo xtask bench objects`: what an `AgentObject` costs when it is old and has many users. docs/benchmarks.md explains the rows.
//
// `CONCLAVE_BENCH_PARTS` selects parts, such as `wakes,flood`. `CONCLAVE_BENCH_SCALE` multiplies the numbers of users and approvals.

import { isQuick } from "./support/figures.mjs";
import { Stage } from "./objects/stage.mjs";

const PARTS = process.env.CONCLAVE_BENCH_PARTS?.split(",") ?? ["wakes", "crowd", "flood", "depth"];
const SCALE = Number(process.env.CONCLAVE_BENCH_SCALE ?? (isQuick ? 0.05 : 1));

for (const part of PARTS) {
  const { measure } = await import(`./objects/${part}.mjs`);
  const stage = new Stage();
  try {
    await measure(stage, (count) => Math.ceil(count * SCALE));
  } finally {
    await stage.stop();
  }
}
