/** Puts a post's content into words for a person. The report, the demo and the commands all show these. */
import type { AnswerSchema } from "./schema.js";
import type { Payload } from "./statement.js";
import type { Content, JsonValue } from "../types.js";
import { markedJson, markHidden } from "./hidden.js";
import {
  type ContentReading,
  type FilePart,
  type PostApproval,
  type PostResponse,
  type PostSignal,
  readContent,
  readFile,
} from "./read.js";

/** One part of a post, ready to show. Its hidden characters are marked. */
export interface ShownPart {
  /** `data` is JSON. `sentence` stands for a question's form, an answer, a refusal, a signal or a step of an approval, and `file` for a file. */
  readonly kind: "text" | "data" | "sentence" | "file";
  readonly text: string;
  /** The input of a request or a question, as it was signed. A page shows it with `valueElement`, in place of `text`. */
  readonly value?: JsonValue;
}

const inputPart = (value: JsonValue): ShownPart => ({ kind: "data", text: markedJson(value), value });

const SIMPLE_FORMS = new Map([
  ['{"type":"boolean"}', "yes or no"],
  ['{"type":"string"}', "a text"],
  ['{"type":"number"}', "a number"],
  ['{"type":"integer"}', "a whole number"],
]);

const SIGNAL_TEXTS: Readonly<Record<PostSignal["kind"], string>> = {
  hello: "Reports a new device.",
  want: "Asks about the messages of a thread.",
  history: "Passes on messages of a thread, which are not shown here.",
  confirmation: "Confirms the messages of a thread.",
};

/** Formats a time as "21 October 2026, 12:00:00 UTC", so that readers in all time zones see the same. */
export function timeText(time: string | number): string {
  const date = new Date(time);
  return `${date.toLocaleDateString("en-GB", { dateStyle: "long", timeZone: "UTC" })}, ${date.toISOString().slice(11, 19)} UTC`;
}

function formText(answers: AnswerSchema, deadline: number): string {
  const choices = Object.keys(answers).length === 1 ? answers["enum"] : undefined;
  const until = `until ${timeText(deadline)}`;
  if (Array.isArray(choices))
    return `Asks, ${until}, for one of: ${choices.map((choice) => markedJson(choice)).join(", ")}`;
  const simple = SIMPLE_FORMS.get(JSON.stringify(answers));
  if (simple !== undefined) return `Asks for ${simple}, ${until}.`;
  // A schema has room for words of its own, and many apps show only the question's text.
  return `Asks, ${until}, for this form, which the other side may not have been shown: ${markedJson(answers)}`;
}

function responseText(response: PostResponse): string {
  if (response.kind === "refusal") return `Refuses to answer: ${markedJson(response.reason)}`;
  const { value } = response;
  return `Answers: ${typeof value === "boolean" ? (value ? "yes" : "no") : markedJson(value)}`;
}

/** Everything in a statement that its author can choose freely is shown, so that no reader of the post misses any of its words. */
function statementParts(said: Payload): ShownPart[] {
  const sentence = (text: string): ShownPart => ({ kind: "sentence", text });
  if (said.kind === "request") {
    const { to, need, key, input, editable, expiresAt } = said;
    const asked = `${need} of ${to.map((party) => markedJson(party)).join(", ")}`;
    return [
      ...(input === null ? [] : [inputPart(input)]),
      sentence(`Asks for approval, until ${timeText(expiresAt)}, by ${asked}, under the key ${markedJson(key)}`),
      ...(editable === null ? [] : [sentence(`Allows these edits: ${markedJson(editable)}`)]),
    ];
  }
  const note = said.note === null ? "" : ` Note: ${markedJson(said.note)}`;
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
export function shownParts({ body, text, question, response, signal, approval }: ContentReading): ShownPart[] {
  const parts = body.map((part): ShownPart => {
    if (part.type === "text") return { kind: "text", text: markHidden(part.text) };
    const file = readFile(part);
    return file ? { kind: "file", text: fileText(file) } : { kind: "data", text: markedJson(part.value) };
  });
  if (approval?.statement.payload.kind === "request") parts.unshift({ kind: "text", text: markHidden(text) });
  if (approval !== undefined) return [...parts, ...approvalParts(approval)];
  if (question?.input !== undefined) parts.push(inputPart(question.input));
  const sentence = question
    ? formText(question.answers, question.deadline)
    : response
      ? responseText(response)
      : signal && SIGNAL_TEXTS[signal.kind];
  return sentence === undefined ? parts : [...parts, { kind: "sentence", text: sentence }];
}

/**
 * Returns a post's content as plain text for a person, one part after the other. Questions, answers and files become sentences, other data
 * becomes JSON, hidden characters are marked, and the context is left out.
 */
export function contentText(content: Content): string {
  const texts = shownParts(readContent(content)).map(({ text }) => text);
  // Blank parts can add up to a gap that none of them has.
  return markHidden(texts.join("\n"));
}
