/** Prints results, as JSON or as text for people. */
import process from "node:process";
import type { ContentView } from "./views.js";

/** Control characters and direction overrides. With them, a stranger's text could rewrite the terminal. */
const UNSAFE = /[^\P{Cc}\n\t]|[\u202a-\u202e\u2066-\u2069]/gu;

/** The escapes are also valid inside a JSON string. */
export const printable = (text: string): string =>
  text.replace(UNSAFE, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);

/** Resolves when the line is written, so that nothing is acknowledged that the reader did not get. */
export function printLine(text: string): Promise<void> {
  return new Promise((resolve, reject) =>
    process.stdout.write(`${printable(text)}\n`, (error) => (error ? reject(error) : resolve())),
  );
}

/** Indents further lines, so that a text cannot pose as another agent's message. */
export function postText(heading: string, { text, data = [] }: ContentView): string {
  return `${heading}: ${[text, ...data.map((value) => JSON.stringify(value))].filter(Boolean).join("\n").replaceAll("\n", "\n    ")}`;
}
