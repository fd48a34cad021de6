// Chooses the sides that a part runs, alternates between them, and reports their ratios.
//
// A *side* has a `runtime` and the methods `newTopic()`, `newUser()` and `connect(topic, user)`. The last returns a
// subscribed client, with the methods `publish(text)`, `nextDelivery()`, `readPage(limit)` and `close()`.

import { BUILDS, isComparison, measureAlternately } from "../support/builds.mjs";
import { isQuick, repeatNearGoal, reportSpread, reportTurns } from "../support/figures.mjs";
import { COMPARED_TURNS } from "../support/limits.mjs";
import { conclaveSide, loginSide } from "./conclave_side.mjs";
import { partySide } from "./party_side.mjs";

/** The number of turns in a run. It is even, so that each order of the sides occurs equally often. */
const TURNS = isQuick ? 4 : COMPARED_TURNS;
/** How long one side may take for one step. A message that is never delivered ends the benchmark with this timeout. */
const TIMEOUT_MS = 120_000;

const SIDES = { party: partySide, plain: conclaveSide, login: loginSide };

/**
 * Prepares and starts the sides of the given `kinds`, which are keys of `SIDES`, and adds their runtimes to the
 * `AsyncDisposableStack` `running`. With `--against`, each of Conclave's kinds has a side for each build.
 */
export async function startSides(running, kinds) {
  const sides = [];
  for (const kind of kinds) {
    if (kind === "party" && isComparison) continue;
    for (const { worker } of BUILDS) {
      const side = { kind, ...(await SIDES[kind](worker)) };
      await running.use(side.runtime).start();
      sides.push(side);
    }
  }
  return sides;
}

/** Resolves as the promise `step` does, or rejects after `TIMEOUT_MS`. */
export function withTimeout(step) {
  const { promise: timeout, reject } = Promise.withResolvers();
  const timer = setTimeout(reject, TIMEOUT_MS, new Error("a response or a delivery never arrived"));
  return Promise.race([step, timeout]).finally(() => clearTimeout(timer));
}

/**
 * Runs `measure(side)` on each side in turn, and reports `rows`. A row `{ what, kind, baseline, pick, unit, goal }`
 * compares the value that `pick` extracts from the results of the side `kind` with that of the side `baseline`, by
 * default partyserver. With `--against`, it compares the two builds of `kind`, and rows with a `baseline` are omitted.
 */
export async function compareSides(sides, measure, rows) {
  const run = (count) => measureAlternately(count, sides, (side) => withTimeout(measure(side)));
  const valuesOf = (turn, kind, pick) => turn.filter((_, at) => sides[at].kind === kind).map(pick);
  if (isComparison) {
    const turns = await run(isQuick ? TURNS : 2 * TURNS);
    for (const { what, kind, pick, unit } of rows.filter((row) => row.baseline === undefined)) {
      const pairs = turns.map((turn) => valuesOf(turn, kind, pick));
      reportSpread(what, pairs, unit);
    }
    return;
  }
  await repeatNearGoal(async () => {
    const turns = await run(TURNS);
    for (const { what, kind, baseline = "party", pick, unit, goal } of rows) {
      const pairs = turns.map((turn) => [...valuesOf(turn, baseline, pick), ...valuesOf(turn, kind, pick)]);
      reportTurns(what, pairs, unit, goal);
    }
  });
}
