/** An id is a hash in base64url, so one in 64 begins with a hyphen. A script that passes it on must not be told that it is an option. */
import type { Command } from "commander";

/** A file's id has its number after the hash. */
const ID_WITH_HYPHEN = /^-[\w-]{42}(\.\d+)?$/;

/** Moves such an id behind `--`. That keeps the order, because an id is always the last argument of its command. */
export function withEscapedId(program: Command, words: readonly string[]): readonly string[] {
  const options = [program, ...program.commands].flatMap((command) => command.options);
  const takesValue = (word: string | undefined) => options.some(({ long, required }) => required && long === word);
  const at = words.findIndex((word, index) => ID_WITH_HYPHEN.test(word) && !takesValue(words[index - 1]));
  if (at < 0 || words.includes("--")) return words;
  return [...words.slice(0, at), ...words.slice(at + 1), "--", ...words.slice(at, at + 1)];
}
