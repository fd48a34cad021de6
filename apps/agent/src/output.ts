/** Prints results as JSON or as human-readable text. */
import process from "node:process";
import { contentText, type HistoryEntry, markHiddenInJson, markHidden, readFiles } from "@conclave/client";
import type { PostDisplay } from "@conclave/client/app";
import { type ContentView, annotationsView, fileId } from "./json_views.js";

/** The suffix printed after the author's name when a post comes from a retired or suspended device. */
export const RETIRED_SUFFIX = " (retired or suspended device)";

/**
 * Writes text to standard output. Resolves only once it is written, so that a message is never acknowledged before it
 * has been printed.
 */
function write(text: string): Promise<void> {
  return new Promise((resolve, reject) => process.stdout.write(text, (error) => (error ? reject(error) : resolve())));
}

/**
 * Prints lines with hidden characters made visible, so that no text can manipulate the terminal. Each entry is
 * processed separately, because a whole history can contain more direction marks than one `markHidden` call can check.
 */
export const printLines = (lines: readonly string[]): Promise<void> => write(`${lines.map(markHidden).join("\n")}\n`);

export const printJson = (value: unknown): Promise<void> => write(`${markHiddenInJson(value)}\n`);

/** Prints output that may be too long for one string. Its hidden characters must already be marked. */
export async function printChunks(chunks: Iterable<string>, signal: AbortSignal): Promise<void> {
  for (const chunk of chunks) {
    signal.throwIfAborted();
    await write(chunk);
  }
}

/**
 * Formats a post as `heading: content`. Continuation lines are indented so that the text cannot pose as another agent's
 * message.
 */
export function formatPost(heading: string, { text, data = [], files = [] }: ContentView): string {
  return `${heading}: ${[text, ...[...data, ...files].map((value) => JSON.stringify(value))].filter(Boolean).join("\n").replaceAll("\n", "\n    ")}`;
}

/** Returns the lines printed below a post that list its file ids, for use with `save`. */
export const fileLines = ({ hash, content }: Pick<HistoryEntry, "hash" | "content">): string[] =>
  readFiles(content).map((_, index) => `file: ${fileId(hash, index)}`);

function quotationLines({ quotation }: ReturnType<typeof annotationsView>): string[] {
  if (quotation === undefined) return [];
  if (typeof quotation === "string") return ["in reply to a message that is not shown"];
  const { position, author, text, isShortened } = quotation;
  return [formatPost(`in reply to ${position} ${author}${isShortened ? " (shortened)" : ""}`, { text })];
}

/** Returns the lines printed below a post to show which post it quotes and any marks (notes and warnings) on it. */
const annotationLines = (view: ReturnType<typeof annotationsView>): string[] => [
  ...quotationLines(view),
  ...(view.marks ?? []).map(({ isWarning, text }) => `${isWarning ? "warning" : "note"}: ${text}`),
];

/** Returns the lines printed below a received message. As in the chat, a reply to the previous post is not quoted. */
export function messageAnnotationLines({ quotation, ...view }: ReturnType<typeof annotationsView>): string[] {
  const isPlainReply = quotation === undefined || (typeof quotation === "object" && quotation.isRightAbove);
  return annotationLines(isPlainReply ? view : { ...view, quotation });
}

export function historyLines(entries: readonly (HistoryEntry & PostDisplay)[]): string[] {
  return entries.flatMap((entry) => {
    const { position, author, content, isRetired } = entry;
    return [
      formatPost(`${position} ${author}${isRetired ? RETIRED_SUFFIX : ""}`, { text: contentText(content) }),
      ...fileLines(entry),
      ...annotationLines(annotationsView(entry)),
    ];
  });
}
