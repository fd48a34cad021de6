// A logger that keeps its lines, and checks on them.

import assert from "node:assert/strict";
import { until } from "./until.mjs";

export class RecordingLogger {
  /** Each begins with its level. @type {string[]} */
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
   * Waits for a line, and returns its match.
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
 * The distinct messages of the lines that name `id`, in the order of their first line.
 * @param {string[]} lines @param {string} id
 */
export function messagesAbout(lines, id) {
  return [...new Set(lines.filter((line) => line.includes(id)).map((line) => /\] (.*?) \w+=/.exec(line)?.[1]))];
}
