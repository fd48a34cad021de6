// Compares Conclave with a baseline; start at `compare`. The two run in short alternating turns, so other
// load on the machine affects both. The medians go to standard output for `cargo xtask bench`, one JSON object per
// line.
//
// A result may have two limits. Its *goal* is what we want, and stays while it is missed. Its *guard* is a little worse than what we once
// measured, and catches a slowdown. Both apply to the ratio, or to the value if there is no baseline.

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

/** A result that misses its goal or its guard, or meets it by less than this share, is measured `RUNS_NEAR_GOAL` times. */
const MARGIN = 0.15;
const RUNS_NEAR_GOAL = 3;

/** Takes each result. `repeatNearGoal` replaces it while it collects a run. */
let take = (result) => print([result]);

/** Whether a result meets `limit` with `margin` to spare. Every result meets a limit of `null`. */
function meets({ conclave, ratio = conclave, isMoreBetter }, limit, margin = 0) {
  return limit === null || (isMoreBetter ? ratio >= limit * (1 + margin) : ratio <= limit * (1 - margin));
}

const isFarFromLimits = (result) => [result.goal, result.guard].every((limit) => meets(result, limit, MARGIN));

/** Returns `limit` in words, and how the runs of one result compare with it. */
function judge(runs, limit) {
  if (limit === null) return null;
  const met = runs.filter((run) => meets(run, limit)).length;
  return {
    text: `${runs[0].isMoreBetter ? "at least" : "at most"} ${limit}`,
    verdict: met === runs.length ? "met" : met === 0 ? "missed" : "straddled",
  };
}

/** Prints one row from the runs of one result. Where they differ, it shows their range. */
function print(runs) {
  const [{ what, unit, digits, goal, guard }] = runs;
  const range = (field, places) => {
    const values = runs.map((run) => run[field]).filter(Number.isFinite);
    const text = (value) => (places === undefined ? String(Number(value.toFixed(2))) : value.toFixed(places));
    return values.length === 0 ? "" : [...new Set([Math.min(...values), Math.max(...values)].map(text))].join("–");
  };
  const figure = {
    what,
    unit,
    baseline: range("baseline", digits),
    conclave: range("conclave", digits),
    ratio: range("ratio", 2),
    goal: judge(runs, goal),
    guard: judge(runs, guard),
  };
  console.log(JSON.stringify(figure));
}

/**
 * Runs `measure`, which reports some results. If one of them is close to a limit or misses it, runs `measure` twice more,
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
    } while (!isQuick && runs.length < RUNS_NEAR_GOAL && !runs[0].every(isFarFromLimits));
  } finally {
    take = outer;
  }
  for (const rows of Map.groupBy(runs.flat(), ({ what, unit }) => `${what} ${unit}`).values()) print(rows);
}

/** Reports one result: `{ what, baseline, conclave, ratio, goal, guard, isMoreBetter, unit, digits }`. */
export function report({ goal = null, guard = null, ...result }) {
  take({ ...result, goal, guard });
}

/** Prints the medians of `turns`, which are pairs of a baseline and a cost. `goal` and `guard` are upper limits for their ratio. */
export function reportTurns(what, turns, unit, goal, guard) {
  const [baseline, conclave] = [0, 1].map((side) => median(turns.map((turn) => turn[side])));
  const ratio = median(turns.map(([theirs, ours]) => ours / theirs));
  report({ what, baseline, conclave, ratio, goal, guard, isMoreBetter: false, unit, digits: 2 });
}

/** Prints the medians of `turns`, as `reportTurns` does, each with its lowest and highest value. A baseline of 0 gives no ratio. */
export function reportSpread(what, turns, unit) {
  const spread = (values, text) => {
    if (!values.every(Number.isFinite)) return "";
    const [middle, lowest, highest] = [median(values), Math.min(...values), Math.max(...values)].map(text);
    return lowest === highest ? middle : `${middle} (${lowest}–${highest})`;
  };
  const rounded = (value) => String(Number(value.toFixed(value < 100 ? 1 : 0)));
  const sides = [0, 1].map((side) => turns.map((turn) => turn[side]));
  const [baseline, conclave] = sides.map((values) => spread(values, rounded));
  const ratios = turns.map(([theirs, ours]) => ours / theirs);
  const ratio = spread(ratios, (value) => value.toFixed(2));
  console.log(JSON.stringify({ what, unit, baseline, conclave, ratio, goal: null, guard: null }));
}

/** Prints a result that has no baseline. `goal` and `guard` are upper limits. */
export function reportValue(what, value, unit, goal, guard) {
  report({ what, unit, conclave: value, goal, guard });
}

/** Holds a goal that would tell a user little while it is met. It gets a row only if `value` is above `goal`. */
export function check(what, value, unit, goal) {
  if (!meets({ conclave: value }, goal)) reportValue(what, value, unit, goal);
}

/** Runs `baseline` and `conclave` (both options for `Side.open`) alternately and reports the medians. `conclave.pid` is the process to profile. */
export function compare(what, options) {
  return repeatNearGoal(() => compareOnce(what, options));
}

async function compareOnce(what, { measure, goal, guard, baseline, conclave }) {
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
    guard,
    baseline: median(turns.map(([run]) => of(run))),
    conclave: median(turns.map(([, run]) => of(run))),
    // Compare adjacent turns, because outside load that lasts longer than a turn affects both.
    ratio: median(turns.map(([baselineRun, run]) => of(run) / of(baselineRun))),
  });
}
