/** Parses the values of the commands' options. */
import { InvalidArgumentError } from "commander";

export function integer(min: number, max: number): (text: string) => number {
  return (text) => {
    if (!/^\d+$/.test(text) || Number(text) < min || Number(text) > max)
      throw new InvalidArgumentError(`Use a whole number from ${min} to ${max}.`);
    return Number(text);
  };
}

/** Commander would keep only the last value. */
export function once(text: string, previous: string | undefined): string {
  if (previous !== undefined) throw new InvalidArgumentError("Give it only once.");
  return text;
}

/** Collects the values of an option that may be repeated. */
export const each = (text: string, previous: readonly string[] = []): string[] => [...previous, text];
