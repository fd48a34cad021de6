// Defines the builds that a benchmark runs: the current checkout and, with `--against FOLDER`, an earlier build. Like
// `target`, that folder contains `worker` and `client-package`. `cargo xtask bench --against COMMIT` creates it.

import fs from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { median } from "../../support/counting/budget.mjs";
import { root } from "../../support/project.mjs";
import { reportCount, reportSpread } from "./figures.mjs";

const { against } = parseArgs({ options: { against: { type: "string" }, quick: { type: "boolean" } } }).values;

export const isComparison = against !== undefined;

const buildAtFolder = (name, folder) => ({
  name,
  client: path.resolve(folder, "client-package"),
  worker: path.resolve(folder, "worker"),
});

export const CURRENT = buildAtFolder("current", path.join(root, "target"));
export const BUILDS = isComparison ? [buildAtFolder("earlier", against), CURRENT] : [CURRENT];
if (isComparison && ![BUILDS[0].client, BUILDS[0].worker].every(fs.existsSync))
  throw new Error(`${against} lacks the built client or Worker`);

/**
 * Runs `measure(side, isLast)` for each of `sides`, `count` times. Returns each turn's results in the order of `sides`.
 * Every other turn runs in reverse order, so that no side is favoured if the machine gradually slows down.
 */
export async function measureAlternately(count, sides, measure) {
  const turns = [];
  while (turns.length < count) {
    console.error(`turn ${turns.length + 1} of ${count}`);
    const results = new Map();
    for (const side of turns.length % 2 === 0 ? sides : sides.toReversed())
      results.set(side, await measure(side, turns.length === count - 1));
    turns.push(sides.map((side) => results.get(side)));
  }
  return turns;
}

/**
 * Reports the value that `pick` extracts from each result. Each turn has one result for each of `BUILDS`. Only counts
 * may have a `goal` or a `budget`, and `goal` is not evaluated when two builds are compared.
 */
export function reportBuilds(what, turns, pick, unit, { goal, budget = goal } = {}) {
  const values = turns.map((turn) => turn.map(pick));
  if (isComparison) reportSpread(what, values, unit, budget);
  else reportCount(what, median(values.flat()), unit, { goal, budget });
}
