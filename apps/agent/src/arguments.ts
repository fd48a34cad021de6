/** Parsers for command-line option values. */
import { InvalidArgumentError } from "commander";

export function integer(min: number, max: number): (text: string) => number {
  return (text) => {
    if (!/^\d+$/.test(text) || Number(text) < min || Number(text) > max)
      throw new InvalidArgumentError(`Expected an integer from ${min} to ${max}.`);
    return Number(text);
  };
}

/** Parses an option that may be given only once. By default, Commander silently keeps the last value. */
export function once(text: string, previous: string | undefined): string {
  if (previous !== undefined) throw new InvalidArgumentError("This option can be used only once.");
  return text;
}

/** Collects the values of an option that may be repeated. */
export const each = (text: string, previous: readonly string[] = []): string[] => [...previous, text];
