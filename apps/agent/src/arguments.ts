/** Parsers for command-line option values. */
import { type Command, InvalidArgumentError } from "commander";

export function integerParser(min: number, max: number): (text: string) => number {
  return (text) => {
    if (!/^\d+$/.test(text) || Number(text) < min || Number(text) > max)
      throw new InvalidArgumentError(`Expected an integer from ${min} to ${max}.`);
    return Number(text);
  };
}

/** Parses an option that may be given only once. By default, Commander silently keeps the last value. */
export function parseSingleOption(text: string, previous: string | undefined): string {
  if (previous !== undefined) throw new InvalidArgumentError("This option can be used only once.");
  return text;
}

/** Collects the values of an option that may be repeated. */
export const collectRepeatedOption = (text: string, previous: readonly string[] = []): string[] => [...previous, text];

/** Returns whether `word` is an option, of any command, that takes the next word as its value. */
export function takesValue(program: Command, word: string | undefined): boolean {
  const options = [program, ...program.commands].flatMap((command) => command.options);
  return options.some(({ long, required }) => required && long === word);
}

/** Returns the name of the command that `args` ask for, even if they cannot be parsed. */
export function findCommandName(program: Command, args: readonly string[]): string | undefined {
  const names = program.commands.map((command) => command.name());
  return args.find((word, index) => names.includes(word) && !takesValue(program, args[index - 1]));
}
