/**
 * Stops ids from being mistaken for options. An id is a base64url hash, so one in 64 starts with a hyphen, and scripts
 * must still be able to pass it as an argument.
 */
import type { Command } from "commander";
import { takesValue } from "./arguments.js";

/** Matches a message id or file id that starts with a hyphen. In a file id, the file's number follows the hash. */
const ID_WITH_HYPHEN = /^-[\w-]{42}(\.\d+)?$/;

/**
 * Moves an id that starts with a hyphen to the end of the arguments, after `--`. This preserves the order of positional
 * arguments, because an id is always the last one.
 */
export function withEscapedId(program: Command, words: readonly string[]): readonly string[] {
  const at = words.findIndex((word, index) => ID_WITH_HYPHEN.test(word) && !takesValue(program, words[index - 1]));
  if (at < 0 || words.includes("--")) return words;
  return [...words.slice(0, at), ...words.slice(at + 1), "--", ...words.slice(at, at + 1)];
}
