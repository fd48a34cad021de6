// Judges results. Machines differ twofold in speed, and their ratios differ too. So only two verdicts make
// `cargo xtask bench` fail: a count above its *budget*, and a *slowdown* beside an earlier build on the same machine. A
// missed *goal* is only reported.

/** What can be counted. A faster machine changes none of these. */
const COUNT_UNITS =
  /\b(trips|connections|calls|requests|messages|events|invocations|wakes|errors|rows|statements|transactions|loads|elements|bytes|[KM]i?B)\b/;
/** Such a word turns a count into a rate, as in "rows/s" or "calls a second". */
const TIME_UNITS = /\b(ms|s|seconds?|minutes?|CPU)\b/;

/**
 * A slowdown needs this many turns. Of two equal builds, one loses them all by chance once in 64 runs, even without a
 * margin.
 */
export const COMPARED_TURNS = 6;
/** Every turn's ratio must be above this. Equal builds seldom differ as much in one turn. */
const SLOWDOWN_RATIO = 1.1;

/** Whether a result meets its goal with the share `margin` to spare. A result without a goal does. */
export function meetsGoal({ conclave, ratio = conclave, isMoreBetter, goal }, margin = 0) {
  return goal === undefined || (isMoreBetter ? ratio >= goal * (1 + margin) : ratio <= goal * (1 - margin));
}

/** Returns the goal of one result in words, and how its `runs` compare with it. */
export function evaluateGoal(runs) {
  const [{ goal, isMoreBetter }] = runs;
  if (goal === undefined) return null;
  const met = runs.filter((run) => meetsGoal(run)).length;
  return {
    text: `${isMoreBetter ? "at least" : "at most"} ${goal}`,
    verdict: met === runs.length ? "met" : met === 0 ? "missed" : "mixed",
  };
}

/**
 * Returns the budget of one result in words, and whether one of its `runs` exceeds it. Throws if the result is no
 * count.
 */
export function evaluateBudget(runs) {
  const [{ what, unit, budget }] = runs;
  if (budget === undefined) return null;
  if (!COUNT_UNITS.test(unit) || TIME_UNITS.test(unit))
    throw new Error(`"${what}" cannot have a budget, because "${unit}" is no count; give it a goal`);
  return { text: `at most ${budget}`, isExceeded: !runs.every(({ conclave, ratio = conclave }) => ratio <= budget) };
}

/** A sign test with a margin. Each of `turns` has the cost of the earlier build, and then that of the current one. */
export function isSlowdown(turns) {
  return turns.length >= COMPARED_TURNS && turns.every(([earlier, current]) => current > earlier * SLOWDOWN_RATIO);
}
