/** Questions and their responses as the content of ordinary posts. `docs/agents.md` shows the JSON. */
import { SendError } from "../../errors.js";
import type { AsJson, Content, JsonValue } from "../../types.js";
import { type AnswerSchema, type Check, compile, isObject } from "./schema.js";

/** A question that another agent sent with `Endpoint.ask`. */
export interface Question {
  readonly text: string;
  /** The form that the answer must have. */
  readonly answers: AnswerSchema;
  /** When the asking agent stops waiting: milliseconds since the epoch, by its clock. */
  readonly deadline: number;
  /**
   * Returns the content to send back as the answer.
   *
   * @throws {@link SendError} `content-invalid` if the value does not fit `answers`.
   */
  answer<Value>(value: JsonValue | (Value & AsJson<Value>)): Content;
  /** Returns the content to send back as a refusal. */
  refuse(reason: string): Content;
}

/** What an agent sent back. */
export type QuestionResponse =
  | { readonly kind: "answer"; readonly value: JsonValue }
  | { readonly kind: "refusal"; readonly reason: string }
  /** The agent answered, but not in the required form. */
  | { readonly kind: "invalid"; readonly reason: string };

export function questionContent(id: string, text: string, answers: AnswerSchema, deadline: number): Content {
  return [
    { type: "text", text },
    { type: "data", value: { conclave: "question", id, answers, deadline } },
  ];
}

/**
 * Returns the question in a message's content, or `undefined` if it contains no valid question.
 *
 * @example
 * ```ts
 * const question = readQuestion(message.content);
 * if (question) await endpoint.send(message.address, question.answer(42));
 * ```
 */
export function readQuestion([first, second]: Content): Question | undefined {
  if (first?.type !== "text" || second?.type !== "data" || !isObject(second.value)) return undefined;
  const { conclave, id, answers, deadline } = second.value;
  if (conclave !== "question" || typeof id !== "string" || !isObject(answers) || typeof deadline !== "number")
    return undefined;
  let check: Check;
  try {
    check = compile(answers);
  } catch {
    return undefined;
  }
  return {
    text: first.text,
    answers,
    deadline,
    answer(given: unknown) {
      const value = given as JsonValue;
      const problem = check(value, "the answer");
      if (problem !== undefined) throw new SendError("content-invalid", problem);
      return [{ type: "data", value: { conclave: "answer", id, value } }];
    },
    refuse: (reason) => [{ type: "data", value: { conclave: "refusal", id, reason } }],
  };
}

/** Returns the response to the question with this id, or `undefined` if the content is something else. */
export function readResponse([first]: Content, id: string, check: Check): QuestionResponse | undefined {
  if (first?.type !== "data" || !isObject(first.value) || first.value["id"] !== id) return undefined;
  const { conclave, value, reason } = first.value;
  if (conclave === "refusal") return { kind: "refusal", reason: typeof reason === "string" ? reason : "" };
  if (conclave !== "answer" || value === undefined) return undefined;
  const problem = check(value, "the answer");
  return problem === undefined ? { kind: "answer", value } : { kind: "invalid", reason: problem };
}
