/** Questions and their responses as the content of ordinary posts. `approvals/format.ts` shows the JSON. */
import { withContext } from "./context.js";
import { type FilePart, type PostResponse, readContent } from "./read.js";
import { ConclaveError } from "../errors.js";
import type { AsJson, Content, JsonValue, Post } from "../types.js";
import { encodeContent } from "./encode.js";
import { type AnswerSchema, type Check, compile } from "./schema.js";

/** A question that another agent sent with `ask`. */
export interface Question {
  readonly text: string;
  /** The data that the question is about. Show it with the text. */
  readonly input: JsonValue | undefined;
  /** The files that the question is about. Show their names with the text. */
  readonly files: readonly FilePart[];
  /** The form that the answer must have. */
  readonly answers: AnswerSchema;
  /** When the asking agent stops waiting: milliseconds since the epoch, by its clock. */
  readonly deadline: number;
  /**
   * Returns the content to send back as the answer. It names the question by its `hash`. Its context has the local time, and says that
   * the question was the last post shown; {@link withContext} can replace that.
   *
   * @throws {@link ConclaveError} `content-invalid` if the value does not fit `answers`, or cannot be signed exactly.
   */
  answer<Value>(value: JsonValue | (Value & AsJson<Value>)): Content;
  /** Returns the content to send back as a refusal. */
  refuse(reason: string): Content;
}

/** What an agent sent back. */
export type QuestionResponse =
  | { readonly kind: "answer"; readonly value: JsonValue }
  | { readonly kind: "refusal"; readonly reason: string }
  /** The agent answered, but not in the required form, or from a device that does not count. */
  | { readonly kind: "invalid"; readonly reason: string };

/**
 * Returns the question in a post, or `undefined` if the post is no valid question.
 *
 * @example
 * ```ts
 * const question = readQuestion(message);
 * if (question) await endpoint.send(message.address, question.answer(42));
 * ```
 */
export function readQuestion({ hash, content }: Post): Question | undefined {
  if (typeof hash !== "string") throw new TypeError("`readQuestion` takes a post, such as a message, not its content");
  const { text, files, question } = readContent(content);
  if (question === undefined) return undefined;
  const { input, answers, deadline } = question;
  const respond = (fields: { readonly [name: string]: JsonValue }): Content =>
    withContext([{ type: "data", value: { ...fields, question: hash } }], {
      at: Date.now(),
      after: hash,
      replyTo: hash,
    });
  return {
    text,
    input,
    files,
    answers,
    deadline,
    answer(given: unknown) {
      const value = given as JsonValue;
      const problem = compile(answers)(value, "the answer");
      if (problem !== undefined) throw new ConclaveError("content-invalid", problem);
      const answer = respond({ conclave: "answer", value });
      // Fail here and not in `send`, while the caller can still refuse.
      encodeContent(answer);
      return answer;
    },
    refuse: (reason) => respond({ conclave: "refusal", reason: String(reason) }),
  };
}

/** Checks a response against the form that its question asked for. */
export function checkResponse(response: PostResponse, check: Check): QuestionResponse {
  if (response.kind === "refusal") return { kind: "refusal", reason: response.reason };
  const problem = check(response.value, "the answer");
  return problem === undefined ? { kind: "answer", value: response.value } : { kind: "invalid", reason: problem };
}
