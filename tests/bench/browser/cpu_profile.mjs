// Prints where a page and its worker spend their time, using V8's sampling profiler. Like DevTools, it records a trace,
// because a trace also captures the first moments of a worker that starts during the recording.

import fs from "node:fs";
import path from "node:path";
import { root } from "../../support/project.mjs";

export const isProfiled = Boolean(process.env.CONCLAVE_BENCH_PROFILE);

const CATEGORIES = [
  "disabled-by-default-v8.cpu_profiler",
  "devtools.timeline",
  "disabled-by-default-devtools.timeline",
  "v8.execute",
];
const FOLDER = path.join(root, "target/profiles");
const FUNCTIONS_SHOWN = 25;
/**
 * The minimum time that a thread must spend in the client's code to be listed. Threads below it belong to the browser's
 * own pages.
 */
const SHOWN_FROM_MS = 5;

const THREADS = { CrRendererMain: "the page", "DedicatedWorker thread": "a worker" };

function classifyFrame({ functionName, url, codeType }) {
  if (functionName.startsWith("(")) return functionName;
  if (codeType === "wasm" || url?.endsWith(".wasm")) return "wasm";
  return url ? "JavaScript" : "the browser's functions";
}

function formatFrame(frame) {
  const kind = classifyFrame(frame);
  if (kind === "JavaScript")
    return `${frame.functionName || "(anonymous)"}  ${path.basename(frame.url)}:${frame.lineNumber + 1}`;
  return frame.functionName.replace(/::h[0-9a-f]{16}|\[[0-9a-f]{16}\]/g, "").slice(0, 160);
}

/**
 * Returns each thread's name and samples. A sample consists of its duration in milliseconds and its stack, innermost
 * frame first.
 */
function collectThreads(events) {
  const named = (name) => events.filter((event) => event.name === name);
  const chunks = Map.groupBy(named("ProfileChunk"), ({ pid, id }) => `${pid} ${id}`);
  return named("Profile").map(({ pid, tid, id }) => {
    const stacks = new Map();
    const samples = [];
    for (const { args } of chunks.get(`${pid} ${id}`) ?? []) {
      const { cpuProfile: { nodes = [], samples: ids = [] } = {}, timeDeltas } = args.data;
      for (const node of nodes) stacks.set(node.id, node.parent ? [node.callFrame, ...stacks.get(node.parent)] : []);
      samples.push(...ids.map((node, at) => ({ stack: stacks.get(node), ms: timeDeltas[at] / 1_000 })));
    }
    const name = named("thread_name").find((event) => event.pid === pid && event.tid === tid)?.args.name;
    return { name: THREADS[name] ?? name, samples: samples.filter(({ stack }) => stack.length > 0) };
  });
}

/**
 * Formats one line per name with its total milliseconds, largest first. `namesOf` returns the names that an item's time
 * counts towards.
 */
function formatRanking(items, namesOf) {
  const sums = new Map();
  for (const item of items) for (const name of new Set(namesOf(item))) sums.set(name, (sums.get(name) ?? 0) + item.ms);
  return [...sums]
    .sort(([, one], [, other]) => other - one)
    .slice(0, FUNCTIONS_SHOWN)
    .map(([name, ms]) => `${ms.toFixed(0).padStart(8)} ms  ${name}`);
}

function describeThread({ name, samples }) {
  const ours = samples.filter(({ stack }) => stack.some(({ url }) => url?.startsWith("http")));
  if (ours.reduce((sum, { ms }) => sum + ms, 0) < SHOWN_FROM_MS) return [];
  return [
    `${name}:`,
    ...formatRanking(samples, ({ stack }) => [classifyFrame(stack[0])]),
    `${name}, the functions' own time:`,
    ...formatRanking(ours, ({ stack }) => [formatFrame(stack[0])]),
    `${name}, with the functions that they call:`,
    ...formatRanking(ours, ({ stack }) => stack.map(formatFrame)),
  ];
}

/**
 * Runs `work` and returns its result, whose `processes` field must list the CPU time of the browser's processes. If
 * `CONCLAVE_BENCH_PROFILE` is set and the title `what` is given, also prints a profile and saves its trace.
 */
export async function withCpuProfile(what, browser, work) {
  if (!isProfiled || !what) return work();
  const file = path.join(FOLDER, `${what.replaceAll(/\W+/g, "-")}.json`);
  fs.mkdirSync(FOLDER, { recursive: true });
  await browser.startTracing(undefined, { path: file, categories: CATEGORIES });
  const result = await work();
  const { traceEvents } = JSON.parse(await browser.stopTracing());
  const lines = [
    `profile of ${what} (${path.relative(root, file)})`,
    "CPU time of the processes, the profiler included:",
    ...formatRanking(result.processes, ({ type }) => [type]),
    ...collectThreads(traceEvents).flatMap(describeThread),
  ];
  console.error(`${lines.join("\n")}\n`);
  return result;
}
