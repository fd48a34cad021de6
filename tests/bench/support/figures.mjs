// Compares Conclave with a baseline; the entry point is `compare`. The two run in short alternating turns, so other
// load on the machine affects both. The medians are printed to standard output for `cargo xtask bench`, one JSON object
// per line.
//
// Any result may have a goal, but only counts may have a budget (see `limits.mjs`). Both limits apply to the ratio, or
// to the value itself if there is no baseline.

import { median } from "../../support/counting/budget.mjs";
import { isSlowdown, evaluateGoal, evaluateBudget, meetsGoal } from "./limits.mjs";
import { LoadGenerator } from "./load.mjs";
import { profile } from "./profile.mjs";

/** Whether to do a shorter, less precise run. */
export const isQuick = process.argv.includes("--quick");

/**
 * Returns the `parts` of a benchmark family that are listed in `CONCLAVE_BENCH_PARTS` (for example `posts,wakes`), or
 * all parts if the variable is not set.
 */
export function chosenParts(parts) {
  const named = process.env.CONCLAVE_BENCH_PARTS?.split(",") ?? parts;
  return parts.filter((part) => named.includes(part));
}

// The warm-up is long because WebAssembly starts unoptimised and is recompiled while it runs.
export const TURNS = isQuick ? 3 : 5;
export const TURN_MS = isQuick ? 250 : 500;
export const WARM_UP_MS = isQuick ? 500 : 2_000;

/** The metrics: how to compute each from a run, its unit, its decimal places, and whether more is better. */
export const METRICS = {
  requests: { of: (run) => run.perSecond, unit: "requests/s", digits: 0, isMoreBetter: true },
  rows: (rows) => ({ of: (run) => run.perSecond * rows, unit: "rows/s", digits: 0, isMoreBetter: true }),
  bytes: { of: (run) => run.bytesPerSecond / 1e6, unit: "MB/s", digits: 1, isMoreBetter: true },
  latency: { of: (run) => run.latencyMs, unit: "ms, p50", digits: 2, isMoreBetter: false },
};

/**
 * The fraction by which a result must beat its goal to be measured just once. A result that is closer to its goal, or
 * misses it, is measured `RUNS_NEAR_GOAL` times.
 */
const MARGIN = 0.15;
const RUNS_NEAR_GOAL = 3;

/** Handles each reported result. `repeatNearGoal` temporarily replaces this handler to collect the results of a run. */
let onResult = (result) => print([result]);

/**
 * Whether `result` should be measured again because it misses its goal or is close to it. Counts are not worth
 * repeating. They are recognised by their budget, because every count with a goal also has a budget.
 */
const needsRepeating = (result) => result.budget === undefined && !meetsGoal(result, MARGIN);

/** Prints one table row for all `runs` of a result. Values that differ between runs are shown as a range. */
function print(runs) {
  const [{ what, unit, digits }] = runs;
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
    goal: evaluateGoal(runs),
    budget: evaluateBudget(runs),
    isSlower: false,
  };
  console.log(JSON.stringify(figure));
}

/**
 * Runs `measure`, which reports one or more results. If a timing misses its goal or is close to it, runs `measure`
 * twice more and prints the range of each result. `measure` receives the zero-based index of the run.
 */
export async function repeatNearGoal(measure) {
  const runs = [];
  const outer = onResult;
  try {
    do {
      const run = [];
      onResult = (result) => run.push(result);
      await measure(runs.length);
      runs.push(run);
    } while (!isQuick && runs.length < RUNS_NEAR_GOAL && runs[0].some(needsRepeating));
  } finally {
    onResult = outer;
  }
  for (const rows of Map.groupBy(runs.flat(), ({ what, unit }) => `${what} ${unit}`).values()) print(rows);
}

/** Reports one result: `{ what, baseline, conclave, ratio, goal, isMoreBetter, unit, digits }`. */
export function report(result) {
  onResult(result);
}

/**
 * Prints the medians of `turns`, each of which is a pair of the baseline's cost and Conclave's cost. `goal` is an upper
 * limit for their ratio.
 */
export function reportTurns(what, turns, unit, goal) {
  const [baseline, conclave] = [0, 1].map((side) => median(turns.map((turn) => turn[side])));
  const ratio = median(turns.map(([theirs, ours]) => ours / theirs));
  report({ what, baseline, conclave, ratio, goal, isMoreBetter: false, unit, digits: 2 });
}

/**
 * Prints the median, minimum and maximum of `turns`, each of which is a pair of the earlier build's cost and the
 * current build's cost. The ratio is omitted if a baseline is 0. `budget` is an upper limit for the current build's
 * median count.
 */
export function reportSpread(what, turns, unit, budget) {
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
  const verdicts = {
    goal: null,
    budget: evaluateBudget([{ what, unit, budget, conclave: median(sides[1]) }]),
    isSlower: isSlowdown(turns),
  };
  console.log(JSON.stringify({ what, unit, baseline, conclave, ratio, ...verdicts }));
}

/** Prints a result that has no baseline. `goal` is an upper limit. */
export function reportValue(what, value, unit, goal) {
  report({ what, unit, conclave: value, goal });
}

/**
 * Like `reportValue`, but prints a row only if the goal is missed. Use it for values that are of little interest while
 * they meet their goal.
 */
export function checkValue(what, value, unit, goal) {
  if (!meetsGoal({ conclave: value, goal })) reportValue(what, value, unit, goal);
}

function countResult(what, count, unit, { baseline, goal, budget = goal } = {}) {
  return {
    what,
    unit,
    baseline,
    conclave: count,
    ratio: baseline === undefined ? undefined : count / baseline,
    goal,
    budget,
  };
}

/**
 * Prints a count. `options` may contain a `baseline` and the upper limits `goal` and `budget`; the budget defaults to
 * the goal. Throws if there is a budget but `unit` is not a countable unit.
 */
export function reportCount(what, count, unit, options) {
  report(countResult(what, count, unit, options));
}

/** Like `reportCount`, but prints a row only if the count exceeds its goal or budget. */
export function checkCount(what, count, unit, options) {
  const result = countResult(what, count, unit, options);
  if (evaluateBudget([result]).isExceeded || !meetsGoal(result)) report(result);
}

/**
 * Runs `baseline` and `conclave` (both options for `LoadGenerator.open`) alternately and reports the medians.
 * `conclave.pid` is the process to profile.
 */
export function compare(what, options) {
  return repeatNearGoal(() => compareOnce(what, options));
}

async function compareOnce(what, { measure, goal, baseline, conclave }) {
  const sides = [await LoadGenerator.open(baseline), await LoadGenerator.open(conclave)];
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
  });
}
