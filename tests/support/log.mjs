// A logger that records its lines, and helpers for inspecting them.

import assert from "node:assert/strict";
import { until } from "./until.mjs";

export class RecordingLogger {
  /** The recorded lines, each prefixed with its log level. @type {string[]} */
  lines = [];

  debug = this.#method("debug");
  info = this.#method("info");
  warn = this.#method("warn");
  error = this.#method("error");

  /** @param {string} level */
  #method(level) {
    return (/** @type {string} */ line) => void this.lines.push(`${level} ${line}`);
  }

  /**
   * Waits for a log line that matches `pattern`, and returns the match.
   * @param {RegExp} pattern
   */
  line(pattern) {
    return until(`the log line ${pattern}`, () => {
      const match = this.lines.map((line) => pattern.exec(line)).find(Boolean);
      assert.ok(match, this.lines.join("\n"));
      return match;
    });
  }
}

/**
 * Returns the distinct messages of the log lines that contain `id`, in order of first appearance.
 * @param {string[]} lines @param {string} id
 */
export function messagesAbout(lines, id) {
  return [...new Set(lines.filter((line) => line.includes(id)).map((line) => /\] (.*?) \w+=/.exec(line)?.[1]))];
}
