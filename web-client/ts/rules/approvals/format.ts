/**
 * Writes and reads the posts of an approval (decision 0068). The asker, the person's devices and the receipt all use these functions.
 *
 * A request is a question with a key and exactly two answers. So no answer to another question can pass for an approval.
 */
import { withContext } from "../content/context.js";
import {
  type ApprovalOutcome,
  type FilePart,
  type PostContext,
  type PostSignal,
  type QuestionForm,
  readContent,
} from "../content/read.js";
import type { Content, ContentPart, JsonValue } from "../types.js";

/** The form of an approval's answer. */
export const APPROVAL_ANSWERS = { enum: ["approve", "reject"] } as const;

/** What a person can decide. */
export type Verdict = Exclude<ApprovalOutcome, "expired">;

/** A request for approval. The strings are as they were signed. Times are in milliseconds since the epoch, by the author's word. */
export interface Request {
  readonly key: string;
  readonly text: string;
  readonly input: JsonValue | undefined;
  readonly files: readonly FilePart[];
  /** At or before `at` if the request was closed before it was sent to this device. */
  readonly expiresAt: number;
  readonly at: number;
}

/** A device's decision. `request` is the request's `hash`. */
export interface Decision {
  readonly request: string;
  readonly outcome: Verdict;
  /** Only a rejection has one. */
  readonly reason: string | undefined;
  readonly at: number;
}

/** The asker's word on how the request with the `hash` `request` has ended. */
export interface Outcome {
  readonly request: string;
  readonly outcome: ApprovalOutcome;
  /** The `hash` of the decision that counted, which may be in another conversation; `null` if the request has expired. */
  readonly decision: string | null;
  readonly at: number;
}

/** Returns the request in a post; `undefined` if the post has anything less or more. */
export function readRequest(content: Content): Request | undefined {
  const { text, files, question, context } = readContent(content);
  if (question?.key === undefined || question.id !== undefined || context === undefined) return undefined;
  // A copy of what another device has sent is only shown.
  if ("copyOf" in context || JSON.stringify(question.answers) !== JSON.stringify(APPROVAL_ANSWERS)) return undefined;
  return { key: question.key, text, input: question.input, files, expiresAt: question.deadline, at: context.at };
}

/** Returns the decision in a post. A refusal to answer is a rejection. */
export function readDecision(content: Content): Decision | undefined {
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
export function readOutcome(content: Content): Outcome | undefined {
  const { signal, context } = readContent(content);
  if (signal?.kind !== "outcome" || context === undefined || "copyOf" in context) return undefined;
  return { request: signal.question, outcome: signal.outcome, decision: signal.decision, at: context.at };
}

/** Leaves out the fields that are `undefined`, which `send` would refuse. */
function partOf(conclave: string, fields: object): ContentPart {
  const present = Object.entries(fields).filter(([, value]) => value !== undefined);
  return { type: "data", value: { conclave, ...Object.fromEntries(present) } };
}

/** The content of a question. With a key and {@link APPROVAL_ANSWERS}, it is a request. */
export function questionContent(
  text: string,
  files: readonly FilePart[],
  form: { readonly [Name in keyof QuestionForm]: QuestionForm[Name] | undefined },
  context: PostContext,
): Content {
  const parts = files.map((file) => partOf("file", file));
  return withContext([{ type: "text", text }, ...parts, partOf("question", form)], context);
}

/** The content of a decision. */
export function decisionContent({ request, outcome, reason, at }: Decision): Content {
  const part =
    outcome === "rejected" && reason !== undefined
      ? partOf("refusal", { question: request, reason })
      : partOf("answer", { question: request, value: outcome === "approved" ? "approve" : "reject" });
  return withContext([part], { at, after: request, replyTo: request });
}

/** The content of a signal. */
export function signalContent({ kind, ...fields }: PostSignal, context: PostContext): Content {
  return withContext([partOf(kind, fields)], context);
}
