/** Prints results, as JSON or as text for people. */
import process from "node:process";
import { contentText, type HistoryEntry, markedJson, markHidden, readFiles } from "@conclave/client";
import type { PostDisplay } from "@conclave/client/app";
import { type ContentView, displayView, fileId } from "./views.js";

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

function quotationLines({ quotation }: ReturnType<typeof displayView>): string[] {
  if (quotation === undefined) return [];
  if (typeof quotation === "string") return ["in reply to a message that is not shown"];
  const { position, author, text, isShortened } = quotation;
  return [postText(`in reply to ${position} ${author}${isShortened ? " (shortened)" : ""}`, { text })];
}

/** The lines below a post with its quotation and its marks. */
export const displayLines = (view: ReturnType<typeof displayView>): string[] => [
  ...quotationLines(view),
  ...(view.marks ?? []).map(({ isWarning, text }) => `${isWarning ? "warning" : "note"}: ${text}`),
];

export function historyLines(entries: readonly (HistoryEntry & PostDisplay)[]): string[] {
  return entries.flatMap((entry) => {
    const { position, author, content, isRetired } = entry;
    return [
      postText(`${position} ${author}${isRetired ? RETIRED : ""}`, { text: contentText(content) }),
      ...fileLines(entry),
      ...displayLines(displayView(entry)),
    ];
  });
}
