/** Prints results, as JSON or as text for people. */
import process from "node:process";
import { contentText, type HistoryEntry, markedJson, markHidden, readFiles } from "@conclave/client";
import { type ContentView, fileId } from "./views.js";

/** Follows the name of a device whose post does not count. */
export const RETIRED = " (retired or suspended device)";

/** Resolves when the line is written, so that nothing is acknowledged that the reader did not get. */
function write(text: string): Promise<void> {
  return new Promise((resolve, reject) =>
    process.stdout.write(`${text}\n`, (error) => (error ? reject(error) : resolve())),
  );
}

/** No text can rewrite the terminal. Each is marked alone, because a whole history has more direction marks than one check covers. */
export const printLines = (lines: readonly string[]): Promise<void> => write(lines.map(markHidden).join("\n"));

export const printJson = (value: unknown): Promise<void> => write(markedJson(value));

/** Indents further lines, so that a text cannot pose as another agent's message. */
export function postText(heading: string, { text, data = [], files = [] }: ContentView): string {
  return `${heading}: ${[text, ...[...data, ...files].map((value) => JSON.stringify(value))].filter(Boolean).join("\n").replaceAll("\n", "\n    ")}`;
}

/** The lines below a post that give the ids for `save`. */
export const fileLines = ({ hash, content }: Pick<HistoryEntry, "hash" | "content">): string[] =>
  readFiles(content).map((_, index) => `file: ${fileId(hash, index)}`);

export function historyLines(entries: readonly HistoryEntry[], retired: ReadonlySet<string>): string[] {
  return entries.flatMap(({ position, author, hash, content }) => [
    postText(`${position} ${author}${retired.has(hash) ? RETIRED : ""}`, { text: contentText(content) }),
    ...fileLines({ hash, content }),
  ]);
}
