// Keeps a model's reasoning out of its answer. Most servers send the reasoning separately, but some leave it at the
// start of the text, followed by `</think>`. The opening `<think>` is missing if the server put it in the prompt. The
// AI SDK's `extractReasoningMiddleware` does not fit, because it must be told in advance which form to expect.

import type { Draft } from "./draft.ts";

const OPENING = "<think>";
const CLOSING = "</think>";

/**
 * Matches the closing tag, and the places where a text merely mentions it: a code block, inline code, or a pair of tags
 * on one line.
 */
const CLOSING_OR_MENTION = /```[^]*?(?:```|$)|`[^`\n]*(?:`|$)|<think>[^<\n]*<\/think>|<\/think>/g;

/** `start` could still become the opening tag. `untagged` text is shown, but a closing tag would retract it. */
type Phase = "start" | "reasoning" | "untagged" | "answer";

/** Appends a model's text to a draft, without the reasoning that precedes the answer. */
export class ReasoningFilter {
  readonly #draft: Draft;
  #phase: Phase = "start";
  /** The text that is or may be reasoning, without the opening tag. */
  #text = "";
  /** The end of that text, where a closing tag may have begun. */
  #tail = "";

  constructor(draft: Draft) {
    this.#draft = draft;
  }

  write(delta: string): void {
    if (this.#phase === "answer") return this.#draft.append(delta);
    if (this.#phase === "start") return this.#start((this.#text + delta).trimStart());

    this.#text += delta;
    const recent = this.#tail + delta;
    this.#tail = recent.slice(1 - CLOSING.length);
    const answer = recent.includes(CLOSING) ? textAfterReasoning(this.#text) : undefined;
    if (answer !== undefined) {
      if (this.#phase === "untagged") this.#draft.clear();
      this.#phase = "answer";
      this.#draft.append(answer);
    } else if (this.#phase === "untagged") {
      this.#draft.append(delta);
    }
  }

  /** Holds back the first characters until it is clear whether they are the opening tag. */
  #start(text: string) {
    this.#text = text;
    if (OPENING.startsWith(text)) return;
    const isTagged = text.startsWith(OPENING);
    this.#phase = isTagged ? "reasoning" : "untagged";
    this.#text = "";
    this.write(isTagged ? text.slice(OPENING.length) : text);
  }
}

function textAfterReasoning(text: string): string | undefined {
  const closing = text.matchAll(CLOSING_OR_MENTION).find(([match]) => match === CLOSING);
  return closing && text.slice(closing.index + CLOSING.length);
}
