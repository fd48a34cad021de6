import {
  type ApprovalOutcome,
  type FilePart,
  type PostContext,
  type PostNote,
  type QuestionForm,
} from "../content/read.js";
import type { Content, JsonValue } from "../types.js";
/** The form of an approval's answer. */
export declare const APPROVAL_ANSWERS: {
  readonly enum: readonly ["approve", "reject"];
};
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
export declare function readRequest(content: Content): Request | undefined;
/** Returns the decision in a post. A refusal to answer is a rejection. */
export declare function readDecision(content: Content): Decision | undefined;
/** Returns the outcome in a post. */
export declare function readOutcome(content: Content): Outcome | undefined;
/** The content of a question. With a key and {@link APPROVAL_ANSWERS}, it is a request. */
export declare function questionContent(
  text: string,
  files: readonly FilePart[],
  form: {
    readonly [Name in keyof QuestionForm]: QuestionForm[Name] | undefined;
  },
  context: PostContext,
): Content;
/** The content of a decision. */
export declare function decisionContent({ request, outcome, reason, at }: Decision): Content;
/** The content of a note. */
export declare function noteContent({ kind, ...fields }: PostNote, context: PostContext): Content;
