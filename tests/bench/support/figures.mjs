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

/** A result that misses its goal, or meets it by less than this share, is measured `RUNS_NEAR_GOAL` times. */
const MARGIN = 0.15;
const RUNS_NEAR_GOAL = 3;

/** Takes each result. `repeatNearGoal` replaces it while it collects a run. */
let take = (result) => print([result]);

/** Whether a result meets its goal with `margin` to spare. The goal is for the ratio, or for the value if there is no baseline. */
function meets({ conclave, ratio = conclave, goal, isMoreBetter }, margin = 0) {
  return goal === null || (isMoreBetter ? ratio >= goal * (1 + margin) : ratio <= goal * (1 - margin));
}

/** Prints one row from the runs of one result. Where they differ, it shows their range. */
function print(runs) {
  const [{ what, unit, digits, goal, isMoreBetter }] = runs;
  const range = (field, places) => {
    const values = runs.map((run) => run[field]).filter(Number.isFinite);
    const text = (value) => (places === undefined ? String(Number(value.toFixed(2))) : value.toFixed(places));
    return values.length === 0 ? "" : [...new Set([Math.min(...values), Math.max(...values)].map(text))].join("–");
  };
  const met = runs.filter((run) => meets(run)).length;
  const figure = {
    what,
    unit,
    baseline: range("baseline", digits),
    conclave: range("conclave", digits),
    ratio: range("ratio", 2),
    cpu_ratio: range("cpuRatio", 1),
    goal: goal === null ? null : `${isMoreBetter ? "at least" : "at most"} ${goal}`,
    verdict: goal === null ? null : met === runs.length ? "met" : met === 0 ? "missed" : "straddled",
  };
  console.log(JSON.stringify(figure));
}

/**
 * Runs `measure`, which reports some results. If one of them is close to its goal or misses it, runs `measure` twice more,
 * and prints the range of each result. `measure` gets the number of its run, from 0.
 */
export async function repeatNearGoal(measure) {
  const runs = [];
  const outer = take;
  try {
    do {
      const run = [];
      take = (result) => run.push(result);
      await measure(runs.length);
      runs.push(run);
    } while (!isQuick && runs.length < RUNS_NEAR_GOAL && !runs[0].every((result) => meets(result, MARGIN)));
  } finally {
    take = outer;
  }
  for (const rows of Map.groupBy(runs.flat(), ({ what, unit }) => `${what} ${unit}`).values()) print(rows);
}

/**
 * Reports one result: `{ what, baseline, conclave, ratio, cpuRatio, goal, isMoreBetter, unit, digits }`. `goal` is the target
 * ratio, or `null` if there is none. `cpuRatio` is Conclave's CPU time per request divided by the baseline's.
 */
export function report(result) {
  take(result);
}

/** Prints the medians of `turns`, which are pairs of a baseline and a cost. `most` is the goal for their ratio. */
export function reportTurns(what, turns, unit, most) {
  const [baseline, conclave] = [0, 1].map((side) => median(turns.map((turn) => turn[side])));
  const ratio = median(turns.map(([theirs, ours]) => ours / theirs));
  report({ what, baseline, conclave, ratio, goal: most, isMoreBetter: false, unit, digits: 2 });
}

/** Prints a result that has no baseline. `most` is its goal, if it has one. */
export function reportValue(what, value, unit, most = null) {
  report({ what, unit, conclave: value, goal: most });
}

/** Runs `baseline` and `conclave` (both options for `Side.open`) alternately and reports the medians. */
export function compare(what, options) {
  return repeatNearGoal(() => compareOnce(what, options));
}

async function compareOnce(what, { measure, goal, baseline, conclave }) {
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
