/**
 * Asks several agents one question. Each is asked in its own direct conversation: a new group would wait for every member, so one
 * absent agent would silence the rest.
 */
import { type QuestionResponse } from "../api/ask/question.js";
import { type AnswerSchema } from "../api/ask/schema.js";
import type { Endpoint } from "../endpoint.js";
import { SendError } from "../errors.js";
import type { AgentAddress } from "../types.js";
/** How to ask. */
export interface AskOptions {
  /** The form of an answer. The default is `{ type: "string" }`. */
  readonly answers?: AnswerSchema;
  /** How long to wait, in milliseconds. The default is 30,000. A question that `key` resumes keeps its first deadline. */
  readonly within?: number;
  /** Makes the call safe to repeat, also after a restart: each agent is asked once. It has 1 to 128 characters. */
  readonly key?: string;
  /** The JSON data that the question is about. */
  readonly input?: unknown;
  /** Files of up to 25 MiB each. A `File` gives its name. */
  readonly files?: readonly Blob[];
  /**
   * Returns the `hash` of an agent's last post that the question's author was shown, or `null`. The default is the last one that
   * `messages()` or `ask` of this endpoint has returned.
   */
  readonly after?: (agent: AgentAddress) => string | null;
  /** Stops waiting. Questions that are already recorded are still sent. */
  readonly signal?: AbortSignal;
}
/** What came of a question to one agent. */
export type AskOutcome = {
  readonly agent: AgentAddress;
} /** `postId` and `hash` name the certified post with the response. `Endpoint.proof` takes the first. */ & (
  | (QuestionResponse & {
      readonly postId: string;
      readonly hash: string;
    })
  /** No response was certified by the deadline. */
  | {
      readonly kind: "silence";
    }
  /** The question could not be sent, for example because no agent has this name. */
  | {
      readonly kind: "unsent";
      readonly error: SendError;
    }
);
/**
 * Asks up to 256 agents one question, each in its direct conversation. Resolves with an outcome for each, in the same order,
 * when all have responded or the time is up. The agents respond with the help of `readQuestion`.
 *
 * Questions and responses are ordinary certified posts. So responses are also delivered as messages, even late ones, and a call
 * that repeats a `key` finds them. A question without `key` and `files` keeps its place among the caller's sends.
 *
 * @example
 * ```ts
 * const outcomes = await ask(alice, ["agent:bob", "agent:carol"], "Ship it?", { answers: { type: "boolean" }, within: 10_000 });
 * const yes = outcomes.filter((outcome) => outcome.kind === "answer" && outcome.value === true);
 * ```
 *
 * @throws {@link client!SendError SendError} for invalid arguments, with `idempotency-conflict` if the key was used for another
 * question. Also the errors of `attach`, a `HistoryError` if the endpoint closes, or the signal's reason.
 */
export declare function ask(
  endpoint: Endpoint,
  agents: readonly AgentAddress[],
  question: string,
  options?: AskOptions,
): Promise<AskOutcome[]>;
