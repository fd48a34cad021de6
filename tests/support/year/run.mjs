// Runs `main.mjs` for a test.

import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const MAIN = fileURLToPath(new URL("main.mjs", import.meta.url));

/**
 * Lives the years of these seeds, and returns how many requests had each outcome. The first year that fails makes it throw. With
 * `threads`, it lives the lives of threads, and returns the counts of `threads/colours.mjs`.
 * @param {number} first @param {number} last @param {{ mistake?: string, threads?: boolean, signal?: AbortSignal }} options
 * @returns {Promise<Record<string, number>>}
 */
export async function liveYears(first, last, { mistake, threads, signal }) {
  const args = [MAIN, String(first), String(last), ...(mistake ? ["--mistake", mistake] : [])];
  if (threads) args.push("--threads");
  const { stdout } = await promisify(execFile)(process.execPath, args, { signal });
  return JSON.parse(stdout);
}
