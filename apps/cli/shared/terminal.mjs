// Terminal helpers: tables, progress lines and prompts. Only results go to standard output, so that scripts can parse
// them.

import { createInterface } from "node:readline/promises";
import { escapeControls } from "./escape.mjs";
import { Failure } from "./failure.mjs";
import { CLEAR_LINE } from "./log.mjs";

/** The signals that ask a command to stop, sent by Ctrl-C, a process supervisor and a closed terminal respectively. */
export const STOP_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"];

/**
 * The minimum interval between progress lines when standard error is not a terminal, in milliseconds. A terminal shows
 * a single line that updates in place.
 */
const LOG_INTERVAL_MS = 5_000;

let loggedAt = Date.now();

/** Reports the progress of a long-running command on standard error. */
export function showProgress(/** @type {string} */ text) {
  if (process.stderr.isTTY) {
    process.stderr.write(CLEAR_LINE + text);
  } else if (Date.now() - loggedAt >= LOG_INTERVAL_MS) {
    loggedAt = Date.now();
    console.error(text);
  }
}

/** Removes the progress line from a terminal. */
export function endProgress() {
  if (process.stderr.isTTY) process.stderr.write(CLEAR_LINE);
}

/**
 * Asks the operator to confirm an irreversible step. Prints `consequence`, and throws unless the operator types `word`.
 */
export async function confirm(/** @type {string} */ consequence, /** @type {string} */ word) {
  endProgress();
  if (!process.stdin.isTTY) throw new Failure(`this command needs confirmation; add --yes.\n${consequence}`);
  const answer = await ask(`${consequence}\nType "${word}" to continue: `);
  if (answer !== word) throw new Failure("not confirmed; nothing was changed");
}

/** Prompts for a line of input on the terminal. Throws on Ctrl-C or Ctrl-D. */
export async function ask(/** @type {string} */ question) {
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  // Expected: `question` rejects with an AbortError after Ctrl-C or Ctrl-D, which is reported below as a cancellation.
  const answer = await lines.question(question).catch(() => undefined);
  lines.close();
  if (answer === undefined) throw new Failure("cancelled; nothing was changed");
  return answer.trim();
}

/** Formats a byte count with a unit, such as `1.5 MiB`. */
export function formatSize(/** @type {number} */ bytes) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  return `${(bytes / 1024 ** power).toFixed(power === 0 ? 0 : 1)} ${units[power]}`;
}

/** Formats a duration, rounded up to whole seconds or minutes, such as `3 min`. */
export function formatDuration(/** @type {number} */ ms) {
  return ms < 120_000 ? `${Math.max(Math.ceil(ms / 1_000), 1)} s` : `${Math.ceil(ms / 60_000)} min`;
}

/**
 * Quotes untrusted text as a JSON string, escaping every character that could control the terminal or hide other text.
 */
export function quoteUntrusted(/** @type {unknown} */ text) {
  return escapeControls(JSON.stringify(String(text)));
}

/** Formats a timestamp in UTC to the minute, such as `2026-11-01T09:00Z`. */
export const formatUtcMinute = (/** @type {number} */ ms) => `${new Date(ms).toISOString().slice(0, 16)}Z`;

/** Formats rows as a table. The first `textColumns` columns are left-aligned, and the rest are right-aligned. */
export function formatTable(/** @type {(string | number)[][]} */ rows, /** @type {number} */ textColumns) {
  const cells = rows.map((row) => row.map((cell) => cell.toLocaleString("en")));
  const widths = cells[0].map((_, column) => Math.max(...cells.map((row) => row[column].length)));
  const padded = cells.map((row) =>
    row.map((cell, at) => (at < textColumns ? cell.padEnd(widths[at]) : cell.padStart(widths[at]))),
  );
  return padded.map((row) => row.join("  ").trimEnd()).join("\n");
}
