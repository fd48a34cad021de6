/**
 * Writes the posts of questions and approvals, which `readContent` reads. Each has one of these data parts, and ends with a context.
 * A question has its text and files before that part, and a request has its files after it.
 *
 *     { "conclave": "approval", "statements": [{ "card": {}, "payload": { "kind": "request" }, "jws": "…" }] }
 *     { "conclave": "hello" }
 *     { "conclave": "question", "answers": { "type": "boolean" }, "deadline": 1798171200000, "key": "ship-7", "input": {} }
 *     { "conclave": "answer", "question": "pit_…", "value": true }
 *     { "conclave": "refusal", "question": "pit_…", "reason": "Still testing" }
 */
import { withContext } from "../content/context.js";
import type { FilePart, PostContext, QuestionForm } from "../content/read.js";
import type { Statement } from "../content/statement.js";
import type { Content, ContentPart } from "../types.js";

/** Leaves out the fields that are `undefined`, which `send` would refuse. */
export function partOf(conclave: string, fields: object): ContentPart {
  const present = Object.entries(fields).filter(([, value]) => value !== undefined);
  return { type: "data", value: { conclave, ...Object.fromEntries(present) } };
}

/** The content of a question. */
export function questionContent(
  text: string,
  files: readonly FilePart[],
  form: { readonly [Name in keyof QuestionForm]: QuestionForm[Name] | undefined },
  context: PostContext,
): Content {
  const parts = files.map((file) => partOf("file", file));
  return withContext([{ type: "text", text }, ...parts, partOf("question", form)], context);
}

/** The content of a request with its files, of a decision, or of an outcome followed by its decisions. */
export function approvalContent(
  statements: readonly Statement[],
  files: readonly FilePart[],
  context: PostContext,
): Content {
  return withContext([partOf("approval", { statements }), ...files.map((file) => partOf("file", file))], context);
}

/** The post by which a device asks for its user's requests. */
export const helloContent = (at: number): Content => withContext([partOf("hello", {})], { at, after: null });
