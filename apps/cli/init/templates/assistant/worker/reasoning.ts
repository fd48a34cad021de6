// Keeps a model's reasoning out of its answer. Most servers send the reasoning separately, but some leave it at the
// start of the text, followed by `</think>`. The opening `<think>` is missing if the server put it in the prompt. The
// AI SDK's `extractReasoningMiddleware` does not fit, because it must be told in advance which form to expect.
//
// A text that starts like a tool's call or result is dropped too. A small model copies that form from its prompt, and
// would thereby report an outcome that never happened.

import type { Draft } from "./draft.ts";

const OPENING = "<think>";
const CLOSING = "</think>";
/** The start of `<tool_call>` and `<tool_response>`, which many chat templates put around a tool's messages. */
const TOOL_TAG = "<tool_";

// The places where a text merely mentions the closing tag. The first two need not be closed, so that the result does
// not depend on how much of the text has arrived.
const CODE_BLOCK = /^ *```[^]*?(?:^ *```|(?![^]))/;
const INLINE_CODE = /(?<![\w`])`(?![`\s])[^`\n]*`?/;
const PAIR_OF_TAGS = /<think>[^<\n]*<\/think>/;
const CLOSING_OR_MENTION = new RegExp(
  [CODE_BLOCK.source, INLINE_CODE.source, PAIR_OF_TAGS.source, CLOSING].join("|"),
  "gm",
);

/**
 * In `start` and `after-reasoning`, the text could still become an opening tag. `untagged` text is shown, but a closing
 * tag would retract it.
 */
type Phase = "start" | "reasoning" | "after-reasoning" | "untagged" | "answer" | "dropped";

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
    if (this.#phase === "dropped") return;
    if (this.#phase === "answer") return this.#appendAnswer(delta);
    if (this.#phase === "start" || this.#phase === "after-reasoning")
      return this.#start((this.#text + delta).trimStart());

    this.#text += delta;
    const recent = this.#tail + delta;
    this.#tail = recent.slice(1 - CLOSING.length);
    const answer = recent.includes(CLOSING) ? textAfterReasoning(this.#text) : undefined;
    if (answer !== undefined) {
      if (this.#phase === "untagged") this.#draft.clear();
      this.#phase = "after-reasoning";
      this.#start(answer.trimStart());
    } else if (this.#phase === "untagged") {
      this.#draft.append(delta);
    }
  }

  /** Stops the model once the draft is full. Untagged text does not, because it may turn out to be reasoning. */
  #appendAnswer(delta: string) {
    this.#draft.append(delta);
    if (this.#draft.isTruncated) this.#draft.end("cut-off");
  }

  /** Holds back the first characters until it is clear whether they are an opening tag. */
  #start(text: string) {
    this.#text = text;
    if (OPENING.startsWith(text) || TOOL_TAG.startsWith(text)) return;
    const isTagged = text.startsWith(OPENING);
    if (isTagged) this.#phase = "reasoning";
    else if (text.startsWith(TOOL_TAG)) this.#phase = "dropped";
    else this.#phase = this.#phase === "start" ? "untagged" : "answer";
    this.#text = "";
    this.#tail = "";
    this.write(isTagged ? text.slice(OPENING.length) : text);
  }
}

function textAfterReasoning(text: string): string | undefined {
  const closing = text.matchAll(CLOSING_OR_MENTION).find(([match]) => match === CLOSING);
  return closing && text.slice(closing.index + CLOSING.length);
}
