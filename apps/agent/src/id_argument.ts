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
export function escapeIdArgument(program: Command, args: readonly string[]): readonly string[] {
  const at = args.findIndex((word, index) => ID_WITH_HYPHEN.test(word) && !takesValue(program, args[index - 1]));
  if (at < 0 || args.includes("--")) return args;
  return [...args.slice(0, at), ...args.slice(at + 1), "--", ...args.slice(at, at + 1)];
}
