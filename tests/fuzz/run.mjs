// A small fuzzer for the TypeScript client, guided by V8's block coverage. Run it with `cargo xtask fuzz`.
//
// It replaces Jazzer.js, whose binaries need glibc 2.38 and so do not load on Debian 12. The first argument is the
// bundled target. The rest follow libFuzzer's syntax: options, then either one input file or the corpus folders. New
// inputs are saved in the first folder.

import { hash } from "node:crypto";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { createContext, Script } from "node:vm";
import { chooseSeed, seededRandom } from "../support/random.mjs";

const [bundle, ...words] = process.argv.slice(2);
const options = Object.fromEntries(
  words.filter((word) => word.startsWith("-")).map((word) => word.slice(1).split(/=(.*)/)),
);
const [first, ...others] = words.filter((word) => !word.startsWith("-"));

const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
const target = pathToFileURL(bundle).href;
// Call the target through a `Script`, because a timeout can interrupt a script but not a plain function call.
const call = new Script("fuzz(input)");
const context = createContext({ fuzz: (await import(target)).fuzz });
const covered = new Set();
const corpus = [];

/** Runs the target on one input. If the input increases coverage, adds it to the corpus and returns true. */
async function run(input) {
  try {
    call.runInContext(Object.assign(context, { input }), { timeout: options.timeout * 1000 });
  } catch (error) {
    writeFileSync(`${options.artifact_prefix}crash-${hash("sha1", input)}`, input);
    throw error;
  }
  const before = covered.size;
  const { result } = await session.post("Profiler.takePreciseCoverage");
  for (const { ranges } of result.find(({ url }) => url === target).functions) {
    for (const { startOffset, count } of ranges) covered.add(`${startOffset} ${Math.min(count, 3)}`);
  }
  if (covered.size > before) corpus.push(input);
  return covered.size > before;
}

async function keepIfNew(input) {
  if (await run(input)) writeFileSync(join(first, hash("sha1", input)), input);
}

const draw = seededRandom(chooseSeed());
const pick = (items) => items[draw(items.length)];
const inputsIn = (folder) => readdirSync(folder).map((name) => readFileSync(join(folder, name)));

/** Returns a copy of `input` with bytes overwritten, inserted or removed at one or more random positions. */
function mutate(input) {
  const other = pick(corpus);
  const part = other.subarray(draw(other.length + 1)).subarray(0, draw(32));
  const added = Buffer.from(pick([[], [draw(256)], [pick([0, 1, 0x80, 0xff])], part]));
  const at = draw(input.length + 1);
  const removed = pick([0, added.length, added.length, draw(input.length + 1)]);
  const changed = Buffer.concat([input.subarray(0, at), added, input.subarray(at + removed)]);
  return draw(2) === 0 ? mutate(changed) : changed.subarray(0, Number(options.max_len));
}

for (const input of statSync(first).isFile() ? [readFileSync(first)] : inputsIn(first)) await run(input);
for (const input of others.flatMap(inputsIn)) await keepIfNew(input);
const endMs = Date.now() + (options.max_total_time ?? 0) * 1000;
let tried = 0;
for (; Date.now() < endMs; tried += 1) await keepIfNew(mutate(pick(corpus)));
console.error(`${tried} new inputs tried, ${corpus.length} in the corpus`);
