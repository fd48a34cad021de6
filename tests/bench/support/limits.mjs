// Evaluates benchmark results against their limits. Machines differ in speed by a factor of two, and even ratios vary
// between them, so only two outcomes make `cargo xtask bench` fail: a count above its *budget*, and a *slowdown*
// relative to an earlier build on the same machine. A missed *goal* is only reported.

/** Matches the units of counts, which do not depend on the machine's speed. */
const COUNT_UNITS =
  /\b(trips|connections|calls|requests|messages|events|invocations|wakes|errors|rows|statements|transactions|loads|copies|elements|bytes|[KM]i?B)\b/;
/** Matches the time units that turn a count into a rate, as in "rows/s" or "calls a second". */
const TIME_UNITS = /\b(ms|s|seconds?|minutes?|CPU)\b/;

/**
 * The number of turns required to detect a slowdown. Even without a margin, the chance that a build is slower than an
 * equally fast build in every turn is only 1 in 64.
 */
export const COMPARED_TURNS = 6;
/**
 * The ratio that every turn must exceed for a result to count as a slowdown. Equally fast builds rarely differ this
 * much in a single turn.
 */
const SLOWDOWN_RATIO = 1.1;

/** Whether a result meets its goal with the fraction `margin` to spare. Returns true for a result without a goal. */
export function meetsGoal({ conclave, ratio = conclave, isMoreBetter, goal }, margin = 0) {
  return goal === undefined || (isMoreBetter ? ratio >= goal * (1 + margin) : ratio <= goal * (1 - margin));
}

/** Returns a description of a result's goal, and whether all, some or none of its `runs` met it. */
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
 * Returns a description of a result's budget, and whether any of its `runs` exceeds it. Throws if the result has a
 * budget but is not a count.
 */
export function evaluateBudget(runs) {
  const [{ what, unit, budget }] = runs;
  if (budget === undefined) return null;
  if (!COUNT_UNITS.test(unit) || TIME_UNITS.test(unit))
    throw new Error(`"${what}" cannot have a budget, because "${unit}" is no count; give it a goal`);
  return { text: `at most ${budget}`, isExceeded: !runs.every(({ conclave, ratio = conclave }) => ratio <= budget) };
}

/**
 * Whether the current build is consistently slower than the earlier one, according to a sign test with a margin. Each
 * of `turns` is a pair of the earlier build's cost and the current build's cost.
 */
export function isSlowdown(turns) {
  return turns.length >= COMPARED_TURNS && turns.every(([earlier, current]) => current > earlier * SLOWDOWN_RATIO);
}
