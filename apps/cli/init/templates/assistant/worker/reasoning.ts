// Keeps a model's reasoning out of its answer. Most servers send the reasoning separately, but some leave it at the
// start of the text, followed by `</think>`. The opening `<think>` is missing if the server put it in the prompt. The
// AI SDK's `extractReasoningMiddleware` does not fit, because it must be told in advance which form to expect.
//
// Text that starts like a tool's call or result is treated as reasoning too. A small model copies that form from its
// prompt, and would thereby report an outcome that never happened.

import type { DraftReply } from "./draft.ts";

/** The tags that start text not meant for the user. Many chat templates put a tool's messages in the last two. */
const OPENINGS = ["<think>", "<tool_call>", "<tool_response>"];
const CLOSING = "</think>";

/**
 * The endings of the text before a closing tag that show that it is only mentioned: an opening quotation mark, or an
 * opening tag that is on the same line or starts an earlier one. Any other closing tag counts, even in a code block,
 * because reasoning often has unbalanced fences, and signing it is worse than losing the start of an answer.
 */
const BEFORE_MENTION = [/(?<![^\s([])[`'"]$/, /<think>[^<\n]*$/, /\n *<think>[^<]*$/];

/** How many characters before a closing tag are examined. */
const LOOKBEHIND = 500;

/**
 * In `start` and `after-reasoning`, the text could still become an opening tag. `untagged` text is shown, but a closing
 * tag would retract it.
 */
type ReasoningFilterPhase = "start" | "reasoning" | "after-reasoning" | "untagged" | "answer";

/** Appends a model's text to a draft, without the reasoning that precedes the answer. */
export class ReasoningFilter {
  readonly #draft: DraftReply;
  #phase: ReasoningFilterPhase = "start";
  /** The end of the text that is or may be reasoning, without the opening tag. */
  #text = "";

  constructor(draft: DraftReply) {
    this.#draft = draft;
  }

  write(delta: string): void {
    if (this.#phase === "answer") return this.#appendAnswer(delta);
    if (this.#phase === "start" || this.#phase === "after-reasoning")
      return this.#detectOpeningTag((this.#text + delta).trimStart());

    const text = this.#text + delta;
    const answer = textAfterReasoning(text, this.#text.length - CLOSING.length + 1);
    this.#text = text.slice(-(LOOKBEHIND + CLOSING.length));
    if (answer !== undefined) {
      if (this.#phase === "untagged") this.#draft.clear();
      this.#phase = "after-reasoning";
      this.#detectOpeningTag(answer.trimStart());
    } else if (this.#phase === "untagged") {
      this.#draft.append(delta);
    }
  }

  /** Stops the model once the draft is full. Untagged text is not cut off here, because it may be reasoning. */
  #appendAnswer(delta: string) {
    this.#draft.append(delta);
    if (this.#draft.isTruncated) this.#draft.end("cut-off");
  }

  /** Holds back the first characters until it is clear whether they are an opening tag. */
  #detectOpeningTag(text: string) {
    this.#text = text;
    if (OPENINGS.some((tag) => tag.startsWith(text))) return;
    const opening = OPENINGS.find((tag) => text.startsWith(tag));
    if (opening) this.#phase = "reasoning";
    else this.#phase = this.#phase === "start" ? "untagged" : "answer";
    this.#text = "";
    this.write(text.slice(opening?.length));
  }
}

/** Returns the text after the first closing tag that starts at `from` or later and is not just a mention. */
function textAfterReasoning(text: string, from: number): string | undefined {
  for (let index = text.indexOf(CLOSING, from); index >= 0; index = text.indexOf(CLOSING, index + 1)) {
    const before = text.slice(Math.max(index - LOOKBEHIND, 0), index);
    if (!BEFORE_MENTION.some((ending) => ending.test(before))) return text.slice(index + CLOSING.length);
  }
  return undefined;
}
