// Samples the runtime with Linux's `perf`, and prints where its CPU time goes. Unlike a profile from V8, this includes
// the kernel, SQLite and the runtime's own code, and leaves out the time spent waiting.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import { temporaryFolder } from "../../support/deployment.mjs";

const PROFILE_MS = 4_000;
const SAMPLES_PER_SECOND = 997;
const FUNCTIONS_SHOWN = 8;

/**
 * Matches JavaScript and WebAssembly stack frames. JIT-compiled code has no file, so `perf` shows the name of a map
 * file instead.
 */
const OUR_CODE = /\.map\)$|^Builtins_/;

/**
 * The categories of CPU time. A sample is attributed to the first category that matches, searching its stack outwards
 * from the innermost frame.
 */
const PARTS = [
  ["disk writes", /^(fsync|fdatasync|__libc_pwrite|vdbeCommit)/],
  ["network", /^(tcp_sendmsg|tcp_recvmsg|epoll_wait)/],
  ["compiling SQL", /^sqlite3RunParser/],
  ["running SQL", /^sqlite3_step|SqlStorage|SqliteDatabase/],
  ["garbage collection", /Heap::CollectGarbage/],
  ["calls to objects", /JsRpc|^capnp::/],
  ["WebSockets", /WebSocket/],
  ["HTTP and its bodies", /Readable|Draining|api::(Body|Headers|Request|Response)\b|Http/],
];

function classifyStack(stack) {
  if (OUR_CODE.test(stack[0])) return "JavaScript and WebAssembly";
  for (const frame of stack) {
    // Stop at our own code, because the frames beyond it only show which event invoked it.
    if (OUR_CODE.test(frame)) break;
    const part = PARTS.find(([, pattern]) => pattern.test(frame));
    if (part) return part[0];
  }
  return "the rest of the runtime";
}

/** Groups `stacks` by `nameOf` and returns one line per group with its percentage of the samples, largest first. */
function formatShares(stacks, nameOf) {
  return [...Map.groupBy(stacks, nameOf)]
    .sort(([, one], [, other]) => other.length - one.length)
    .map(([name, own]) => `${((100 * own.length) / stacks.length).toFixed(1).padStart(6)} %  ${name}`);
}

/** If `CONCLAVE_BENCH_PROFILE` is set, samples the main thread of `pid` during `run(ms)`, and prints a summary. */
export async function profile(what, pid, run) {
  if (!process.env.CONCLAVE_BENCH_PROFILE) return;
  const folder = temporaryFolder();
  try {
    const file = path.join(folder.path, "samples");
    const flags = ["--quiet", "--no-buildid", "-g", `--freq=${SAMPLES_PER_SECOND}`, `--tid=${pid}`, `--output=${file}`];
    const perf = spawn("perf", ["record", ...flags, "sleep", String(PROFILE_MS / 1000)], {
      stdio: ["ignore", "ignore", "inherit"],
    });
    const [[code]] = await Promise.all([once(perf, "exit").catch(() => []), run(PROFILE_MS)]);
    if (code !== 0) throw new Error("a profile needs `perf`, and root or `sysctl kernel.perf_event_paranoid=1`");
    const text = execFileSync("perf", ["script", "--no-inline", "--fields=ip,sym,dso", `--input=${file}`], {
      encoding: "utf8",
      maxBuffer: Infinity,
    });
    const stacks = text
      .trim()
      .split(/\n{2,}/)
      .map((sample) => sample.split("\n").map((frame) => frame.replace(/^\s*\w+ /, "")));
    const functions = formatShares(stacks, ([frame]) => frame.replace(/ \(\S+\)$/, "").slice(0, 100)).filter(
      (line) => !line.endsWith("[unknown]"),
    );
    const lines = [
      ...formatShares(stacks, classifyStack),
      "the busiest native functions:",
      ...functions.slice(0, FUNCTIONS_SHOWN),
    ];
    console.error(`profile of ${what} (${stacks.length} samples):\n${lines.join("\n")}\n`);
  } finally {
    folder.remove();
  }
}
