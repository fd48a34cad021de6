/**
 * A page, the report on an export and a command must show a post in the same words. So this file alone puts a post's content into words for
 * a person.
 */
import type { Payload } from "./statement.js";
import type { Content, JsonValue } from "../types.js";
import { markedJson, markHidden } from "./hidden.js";
import { tidyProse } from "./prose.js";
import {
  type ContentReading,
  type FilePart,
  type PostApproval,
  type PostSignal,
  readContent,
  readFile,
} from "./read.js";

/** One part of a post, ready to show. Its hidden characters are marked. */
export interface ShownPart {
  /** `data` is JSON. `sentence` stands for a signal or a step of an approval, and `file` for a file. */
  readonly kind: "text" | "data" | "sentence" | "file";
  readonly text: string;
  /** The input of a request, as it was signed. A page shows it with `valueElement`, in place of `text`. */
  readonly value?: JsonValue;
}

const SIGNAL_TEXTS: Readonly<Record<PostSignal["kind"], string>> = {
  hello: "Reports a new device.",
  obsolete: "Has only data for Conclave 0.4.0 or earlier, which is not shown.",
};

/** Making a formatter takes far longer than using it, and a view formats the times of every approval in its rows. */
let dateFormat: Intl.DateTimeFormat | undefined;

/** Formats a time as "21 October 2026, 12:00:00 UTC", so that readers in all time zones see the same. */
export function timeText(time: string | number): string {
  const date = new Date(time);
  dateFormat ??= new Intl.DateTimeFormat("en-GB", { dateStyle: "long", timeZone: "UTC" });
  return `${dateFormat.format(date)}, ${date.toISOString().slice(11, 19)} UTC`;
}

/** Everything in a statement that its author can choose freely is shown, so that no reader of the post misses any of its words. */
function statementParts(said: Payload): ShownPart[] {
  const sentence = (text: string): ShownPart => ({ kind: "sentence", text });
  if (said.kind === "request") {
    const { to, need, key, input, editable, expiresAt } = said;
    const asked = `${need} of ${to.map((party) => markedJson(party)).join(", ")}`;
    return [
      ...(input === null ? [] : [{ kind: "data", text: markedJson(input), value: input } as const]),
      sentence(`Asks for approval, until ${timeText(expiresAt)}, by ${asked}, under the key ${markedJson(key)}`),
      ...(editable === null ? [] : [sentence(`Allows these edits: ${markedJson(editable)}`)]),
    ];
  }
  const note = said.note === null ? "" : ` Note: ${markedJson(tidyProse(said.note))}`;
  if (said.kind === "outcome") return [sentence(`Reports the request ${said.request} as ${said.outcome}.${note}`)];
  const edit = said.edit === null ? "" : ` Edit: ${markedJson(said.edit)}`;
  return [sentence(`Decides to ${said.verdict} the request ${said.request}.${edit}${note}`)];
}

function approvalParts({ statement, decisions }: PostApproval): ShownPart[] {
  const passedOn = decisions.flatMap(({ payload }) =>
    statementParts(payload).map(({ kind, text }) => ({
      kind,
      text: `Passes on, as from ${markedJson(payload.by)}: ${text}`,
    })),
  );
  return [...statementParts(statement.payload), ...passedOn];
}

/** The size comes first: a download checks it, and a name could imitate whatever follows it. The key is a secret, and is left out. */
export function fileText({ name, type, size }: Pick<FilePart, "name" | "type" | "size">): string {
  return `Attaches a file of ${size.toLocaleString("en")} bytes, said to be ${type} and named ${markedJson(name)}`;
}

/** Returns everything in a post but its context, in the author's order. */
export function shownParts({ body, text, signal, approval }: ContentReading): ShownPart[] {
  const parts = body.map((part): ShownPart => {
    if (part.type === "text") return { kind: "text", text: markHidden(tidyProse(part.text)) };
    const file = readFile(part);
    return file ? { kind: "file", text: fileText(file) } : { kind: "data", text: markedJson(part.value) };
  });
  if (approval?.statement.payload.kind === "request")
    parts.unshift({ kind: "text", text: markHidden(tidyProse(text)) });
  if (approval !== undefined) return [...parts, ...approvalParts(approval)];
  return signal === undefined ? parts : [...parts, { kind: "sentence", text: SIGNAL_TEXTS[signal.kind] }];
}

/**
 * Returns a post's content as plain text for a person, one part after the other. Approvals and files become sentences, other data
 * becomes JSON, hidden characters are marked, and the context is left out. So are the harmless ones of pasted text, such as a soft hyphen in a word.
 */
export function contentText(content: Content): string {
  return joinedText(shownParts(readContent(content)));
}

/** Blank parts can add up to a gap that none of them has, so the whole is marked again. */
export const joinedText = (parts: readonly ShownPart[]): string => markHidden(parts.map(({ text }) => text).join("\n"));
