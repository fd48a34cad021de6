// What the parts of this family share: their number of turns, and how they report a pair of costs.

import { isQuick, reportTurns } from "../support/figures.mjs";

export const TURNS = isQuick ? 1 : 3;

/** The goal for a job of ten times the size. */
export const LINEAR = 10;
/** The goal for a cost that should not depend on the size. */
export const FLAT = 1.5;

/** Prints a row that compares two costs. `pick` returns the baseline's cost and Conclave's from one of `turns`. */
export function reportPair(what, turns, pick, { unit = "ms of CPU", goal } = {}) {
  reportTurns(what, turns.map(pick), unit, goal);
}
