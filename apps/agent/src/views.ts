/** Messages as plain JSON. Tools, commands, programs and webhooks all get the same form, and write it with `markedJson`. */
import {
  type Content,
  type Delivery,
  type JsonValue,
  type PostContext,
  type PostResponse,
  type QuestionForm,
  readContent,
} from "@conclave/client";
import { AgentError } from "./errors.js";

export interface ContentView {
  /** The text parts, one line after the other. */
  readonly text: string;
  /** The data parts, if there are any. */
  readonly data?: readonly JsonValue[];
  readonly question?: QuestionForm;
  /** An answer or a refusal, with the `hash` of its question. */
  readonly response?: PostResponse;
  readonly context?: PostContext;
}

export function contentView(content: Content): ContentView {
  const { text, data, context, question, response } = readContent(content);
  return {
    text,
    ...(data.length > 0 && { data }),
    ...(question && { question: { answers: question.answers, deadline: question.deadline } }),
    ...(response && { response }),
    ...(context && { context }),
  };
}

/** `null` as `data` means that there is none: hosts and scripts write it for a value that they do not have. */
export function toContent(text: string | undefined, data: JsonValue = null): Content {
  if (!text && data === null) throw new AgentError("usage", "the message is empty: give a text, data or both");
  return [
    ...(text ? [{ type: "text", text } as const] : []),
    ...(data === null ? [] : [{ type: "data", value: data } as const]),
  ];
}

export function messageView({ id, standing, message: { address, sender, hash, postId, content } }: Delivery) {
  return { id, address, sender, known: standing === "known", hash, postId, ...contentView(content) };
}

export type MessageView = ReturnType<typeof messageView>;
