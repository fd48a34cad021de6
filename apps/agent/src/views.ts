/** Messages as plain JSON. Tools, commands, programs and webhooks all get the same form. */
import { type Content, type Delivery, type JsonValue, readQuestion } from "@conclave/client";
import { AgentError } from "./errors.js";

export interface ContentView {
  /** The text parts, one line after the other. */
  readonly text: string;
  /** The data parts, if there are any. */
  readonly data?: readonly JsonValue[];
}

export function contentView(content: Content): ContentView {
  const text = content.flatMap((part) => (part.type === "text" ? [part.text] : [])).join("\n");
  const data = content.flatMap((part) => (part.type === "data" ? [part.value] : []));
  return data.length > 0 ? { text, data } : { text };
}

/** `null` as `data` means that there is none: hosts and scripts write it for a value that they do not have. */
export function toContent(text: string | undefined, data: JsonValue = null): Content {
  if (!text && data === null) throw new AgentError("usage", "the message is empty: give a text, data or both");
  return [
    ...(text ? [{ type: "text", text } as const] : []),
    ...(data === null ? [] : [{ type: "data", value: data } as const]),
  ];
}

export function messageView({ id, standing, message: { address, sender, postId, content } }: Delivery) {
  const question = readQuestion(content);
  const body =
    question === undefined
      ? contentView(content)
      : {
          ...contentView(content.toSpliced(1, 1)),
          question: { answers: question.answers, deadline: question.deadline },
        };
  return { id, address, sender, known: standing === "known", postId, ...body };
}

export type MessageView = ReturnType<typeof messageView>;
