/**
 * Writes and reads the posts of an approval (decision 0068). The asker, the person's devices and the receipt all use these functions.
 *
 * A request is a question with a key and exactly two answers. So no answer to another question can pass for an approval.
 */
import { withContext } from "../content/context.js";
import { readContent } from "../content/read.js";
/** The form of an approval's answer. */
export const APPROVAL_ANSWERS = { enum: ["approve", "reject"] };
/** Returns the request in a post; `undefined` if the post has anything less or more. */
export function readRequest(content) {
  const { text, files, question, context } = readContent(content);
  if (question?.key === undefined || question.id !== undefined || context === undefined) return undefined;
  // A copy of what another device has sent is only shown.
  if ("copyOf" in context || JSON.stringify(question.answers) !== JSON.stringify(APPROVAL_ANSWERS)) return undefined;
  return { key: question.key, text, input: question.input, files, expiresAt: question.deadline, at: context.at };
}
/** Returns the decision in a post. A refusal to answer is a rejection. */
export function readDecision(content) {
  const { response, context } = readContent(content);
  if (response === undefined || context === undefined || "copyOf" in context) return undefined;
  const { question: request } = response;
  const { at, replyTo = request } = context;
  // Readers would disagree on which post it answers.
  if (replyTo !== request) return undefined;
  if (response.kind === "refusal") return { request, outcome: "rejected", reason: response.reason, at };
  if (response.value !== "approve" && response.value !== "reject") return undefined;
  return { request, outcome: response.value === "approve" ? "approved" : "rejected", reason: undefined, at };
}
/** Returns the outcome in a post. */
export function readOutcome(content) {
  const { note, context } = readContent(content);
  if (note?.kind !== "outcome" || context === undefined || "copyOf" in context) return undefined;
  return { request: note.question, outcome: note.outcome, decision: note.decision, at: context.at };
}
/** Leaves out the fields that are `undefined`, which `send` would refuse. */
function partOf(conclave, fields) {
  const present = Object.entries(fields).filter(([, value]) => value !== undefined);
  return { type: "data", value: { conclave, ...Object.fromEntries(present) } };
}
/** The content of a question. With a key and {@link APPROVAL_ANSWERS}, it is a request. */
export function questionContent(text, files, form, context) {
  const parts = files.map((file) => partOf("file", file));
  return withContext([{ type: "text", text }, ...parts, partOf("question", form)], context);
}
/** The content of a decision. */
export function decisionContent({ request, outcome, reason, at }) {
  const part =
    outcome === "rejected" && reason !== undefined
      ? partOf("refusal", { question: request, reason })
      : partOf("answer", { question: request, value: outcome === "approved" ? "approve" : "reject" });
  return withContext([part], { at, after: request, replyTo: request });
}
/** The content of a note. */
export function noteContent({ kind, ...fields }, context) {
  return withContext([partOf(kind, fields)], context);
}
