// @ts-nocheck
// The simulated year of an app (decision 0005). The real features run on stand-ins for the engine and the Registry, in
// virtual time. Start at `events.mjs` and `checkers.mjs`. Conversations have `talk_events.mjs` and `talk_checkers.mjs`.
// A year whose shop is an `AgentObject` also has `object_events.mjs` and `object_checkers.mjs`. A member who lies has
// `liar_events.mjs` and `liar_checkers.mjs`.
//
//   node tests/support/year/main.mjs 1 200              # these seeds, until one fails
//   node tests/support/year/main.mjs 42 --explain       # everything that happened, after shrinking if the year fails
//   node tests/support/year/main.mjs 1 200 --mistake X  # with a mistake of `mistakes.mjs`
//
// It is a program of its own, because it replaces Web Crypto and may change the modules that it loads.

import { parseArgs } from "node:util";
import "../sources.mjs";
import { MISTAKES, plantMistake } from "./mistakes.mjs";

const options = { explain: { type: "boolean" }, mistake: { type: "string" } };
const { values, positionals } = parseArgs({ options, allowPositionals: true });
const [first = 1, last = first] = positionals.map(Number);

// The stacks of aborted signals would take a twentieth of the time.
if (!values.explain) Error.stackTraceLimit = 0;
if (values.mistake !== undefined) plantMistake(values.mistake);
const { simulateSeed } = await import("./simulate.mjs");

/** The one checker that looks. */
const only = MISTAKES[values.mistake]?.foundBy;
const totals = { replies: 0, limits: {} };
for (let seed = first; seed <= last && !process.exitCode; seed++) {
  const { error, trace, counts } = await simulateSeed(seed, { only, explains: values.explain });
  totals.replies += counts.replies;
  for (const name of counts.limits) totals.limits[name] = (totals.limits[name] ?? 0) + 1;
  for (const line of trace) console.error(line);
  if (error === undefined) continue;
  const command = `node tests/support/year/main.mjs ${seed} --explain`;
  console.error(`Seed ${seed} fails. To see why, run: ${command}\n${error.stack}`);
  process.exitCode = 1;
}
console.log(JSON.stringify(totals));
