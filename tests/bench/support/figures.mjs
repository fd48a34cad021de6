// Compares Conclave with a baseline; start at `compare`. The two run in short alternating turns, so other
// load on the machine affects both. The medians go to standard output for `cargo xtask bench`, one JSON object per
// line.

import { Side, median } from "./load.mjs";
import { profile } from "./profile.mjs";

/** Whether to do a shorter, less precise run. */
export const isQuick = process.argv.includes("--quick");

/** Returns those of a family's `parts` that `CONCLAVE_BENCH_PARTS` names, such as `posts,wakes`, or all of them if it is not set. */
export function chosenParts(parts) {
  const named = process.env.CONCLAVE_BENCH_PARTS?.split(",") ?? parts;
  return parts.filter((part) => named.includes(part));
}

// The warm-up is long because WebAssembly starts unoptimised and is recompiled while it runs.
export const TURNS = isQuick ? 3 : 5;
export const TURN_MS = isQuick ? 250 : 500;
export const WARM_UP_MS = isQuick ? 500 : 2_000;

/** The metrics: how to compute each from a run, its unit, its decimal places, and whether more is better. */
export const MEASURES = {
  requests: { of: (run) => run.perSecond, unit: "requests/s", digits: 0, isMoreBetter: true },
  rows: (rows) => ({ of: (run) => run.perSecond * rows, unit: "rows/s", digits: 0, isMoreBetter: true }),
  bytes: { of: (run) => run.bytesPerSecond / 1e6, unit: "MB/s", digits: 1, isMoreBetter: true },
  latency: { of: (run) => run.latencyMs, unit: "ms, p50", digits: 2, isMoreBetter: false },
};

/**
 * Prints one result. `goal` is the target ratio, or `null` if there is none. `cpuRatio` is Conclave's CPU time per
 * request divided by the baseline's.
 */
export function report({ what, baseline, conclave, ratio, cpuRatio, goal, isMoreBetter, unit, digits }) {
  const figure = {
    what,
    unit,
    baseline: baseline.toFixed(digits),
    conclave: conclave.toFixed(digits),
    ratio: ratio.toFixed(2),
    cpu_ratio: Number.isFinite(cpuRatio) ? cpuRatio.toFixed(1) : null,
    goal: goal === null ? null : `${isMoreBetter ? "at least" : "at most"} ${goal}`,
    is_met: goal === null ? null : isMoreBetter ? ratio >= goal : ratio <= goal,
  };
  console.log(JSON.stringify(figure));
}

/** Prints the medians of `turns`, which are pairs of a baseline and a cost. `most` is the goal for their ratio. */
export function reportTurns(what, turns, unit, most) {
  const [baseline, conclave] = [0, 1].map((side) => median(turns.map((turn) => turn[side])));
  const ratio = median(turns.map(([theirs, ours]) => ours / theirs));
  report({ what, baseline, conclave, ratio, goal: most, isMoreBetter: false, unit, digits: 2 });
}

/** Prints a result that has no baseline. `most` is its goal, if it has one. */
export function reportValue(what, value, unit, most) {
  const goal = most !== undefined && { goal: `at most ${most}`, is_met: value <= most };
  console.log(
    JSON.stringify({ what, unit, baseline: "", conclave: String(Number(value.toFixed(2))), ratio: "", ...goal }),
  );
}

/** Runs `baseline` and `conclave` (both options for `Side.open`) alternately and reports the medians. */
export async function compare(what, { measure, goal, baseline, conclave }) {
  const sides = [await Side.open(baseline), await Side.open(conclave)];
  const turns = [];
  try {
    for (const side of sides) await side.run(WARM_UP_MS);
    for (let turn = 0; turn < TURNS; turn += 1) {
      turns.push([await sides[0].run(TURN_MS), await sides[1].run(TURN_MS)]);
    }
    await profile(what, conclave.pid, (ms) => sides[1].run(ms));
  } finally {
    for (const side of sides) side.close();
  }
  const { of, ...shown } = measure;
  report({
    what,
    ...shown,
    goal,
    baseline: median(turns.map(([run]) => of(run))),
    conclave: median(turns.map(([, run]) => of(run))),
    // Compare adjacent turns, because outside load that lasts longer than a turn affects both.
    ratio: median(turns.map(([baselineRun, run]) => of(run) / of(baselineRun))),
    cpuRatio: median(turns.map(([baselineRun, run]) => run.cpuMs / baselineRun.cpuMs)),
  });
}
