// @ts-nocheck
// Simulates a year in the life of an app (decision 0005). The client's real features run in virtual time, against fakes
// of the engine and the Registry. Start reading at `events.mjs` and `checkers.mjs`. Conversations are covered by
// `talk_events.mjs` and `talk_checkers.mjs`, and dishonest members by `liar_events.mjs` and `liar_checkers.mjs`. A year
// in which the shop is an `AgentObject` also uses `object_events.mjs` and `object_checkers.mjs`.
// `served_views.mjs` is a separate, shorter simulation of one device's tabs.
//
//   node tests/support/year/main.mjs 1 200              # run these seeds, stopping at the first failure
//   node tests/support/year/main.mjs 42 --explain       # print a full trace, after shrinking if the year fails
//   node tests/support/year/main.mjs 1 200 --mistake X  # inject a bug from `mistakes.mjs`
//   node tests/support/year/main.mjs 1 200 --tabs       # run `served_views.mjs` instead of the year
//
// The simulation runs as a separate process because it replaces Web Crypto and may patch the modules that it loads.

import { parseArgs } from "node:util";
import "../sources.mjs";
import { MISTAKES, plantMistake } from "./mistakes.mjs";

const options = { explain: { type: "boolean" }, mistake: { type: "string" }, tabs: { type: "boolean" } };
const { values, positionals } = parseArgs({ options, allowPositionals: true });
const [first = 1, last = first] = positionals.map(Number);

// Capturing stack traces for aborted signals would take about 5% of the run time.
if (!values.explain) Error.stackTraceLimit = 0;
if (values.mistake !== undefined) plantMistake(values.mistake);
const isTabs = values.tabs || MISTAKES[values.mistake]?.inTabs;
const { simulateSeed } = await import(isTabs ? "./served_views.mjs" : "./simulate.mjs");

/** The only checker to run when a mistake is injected. */
const only = MISTAKES[values.mistake]?.foundBy;
const totals = { replies: 0, limits: {} };
for (let seed = first; seed <= last && !process.exitCode; seed++) {
  const { error, trace, counts } = await simulateSeed(seed, { only, explains: values.explain });
  totals.replies += counts.replies ?? 0;
  for (const name of counts.limits ?? []) totals.limits[name] = (totals.limits[name] ?? 0) + 1;
  for (const line of trace) console.error(line);
  if (error === undefined) continue;
  const command = `node tests/support/year/main.mjs ${seed}${isTabs ? " --tabs" : ""} --explain`;
  console.error(`Seed ${seed} fails. To see why, run: ${command}\n${error.stack}`);
  process.exitCode = 1;
}
console.log(JSON.stringify(totals));
