import { type FilePart, type PostResponse } from "../../content/read.js";
import type { AsJson, Content, JsonValue, Post } from "../../types.js";
import { type AnswerSchema, type Check } from "./schema.js";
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
   * @throws {@link SendError} `content-invalid` if the value does not fit `answers`, or cannot be signed exactly.
   */
  answer<Value>(value: JsonValue | (Value & AsJson<Value>)): Content;
  /** Returns the content to send back as a refusal. */
  refuse(reason: string): Content;
}
/** What an agent sent back. */
export type QuestionResponse =
  | {
      readonly kind: "answer";
      readonly value: JsonValue;
    }
  | {
      readonly kind: "refusal";
      readonly reason: string;
    }
  /** The agent answered, but not in the required form. */
  | {
      readonly kind: "invalid";
      readonly reason: string;
    };
/**
 * Returns the question in a post, or `undefined` if the post is no valid question.
 *
 * @example
 * ```ts
 * const question = readQuestion(message);
 * if (question) await endpoint.send(message.address, question.answer(42));
 * ```
 */
export declare function readQuestion({ hash, content }: Post): Question | undefined;
/** Checks a response against the form that its question asked for. */
export declare function checkResponse(response: PostResponse, check: Check): QuestionResponse;
