// Keeps a model's reasoning out of its answer. Most servers send the reasoning separately, but some leave it in the
// text, between tags. The first opening tag is missing if the server put it in the prompt. The AI SDK's
// `extractReasoningMiddleware` does not fit, because it must be told in advance which tags and which form to expect.

import type { DraftReply } from "./draft.ts";

/** The tags that open reasoning, each with its closing tag. Add your model's if they are missing. */
const CLOSINGS = new Map([
  ["<think>", "</think>"],
  ["<thinking>", "</thinking>"],
  ["<thought>", "</thought>"],
  ["<reasoning>", "</reasoning>"],
  ["<seed:think>", "</seed:think>"],
  ["[THINK]", "[/THINK]"],
  ["◁think▷", "◁/think▷"],
  ["<|START_THINKING|>", "<|END_THINKING|>"],
  ["<|channel>thought", "<channel|>"],
  ["<|channel|>analysis<|message|>", "<|channel|>final<|message|>"],
]);

/**
 * The tags in which many chat templates put a tool's messages. An answer that starts with one is treated as reasoning,
 * because a small model copies that form from its prompt, and would thereby report an outcome that never happened.
 */
const TOOL_TAGS = ["<tool_call>", "<tool_response>"];

const TAGS = [...CLOSINGS.keys(), ...CLOSINGS.values(), ...TOOL_TAGS];

/** Matches text up to the next character that could start a tag. */
const PLAIN_TEXT = /^.[^<[◁]*/s;

const ENDS_IN_OPENING_QUOTE = /(?<![^\s([])[`'"]$/;

/** How many characters before a tag are examined. */
const LOOKBEHIND = 500;

/** `untagged` text precedes the first tag. It is shown, but a closing tag would retract it. */
type ReasoningFilterPhase = { kind: "untagged" } | { kind: "reasoning"; opening: string } | { kind: "answer" };

/** Appends a model's text to a draft, without its reasoning. */
export class ReasoningFilter {
  readonly #draft: DraftReply;
  #phase: ReasoningFilterPhase = { kind: "untagged" };
  /** The end of the text that has been read in this phase. */
  #before = "";
  /** Text that is held back until it is clear whether it is a tag, and which character follows it. */
  #pending = "";
  /** The last opening tag that looked like a word of a sentence, and the answer up to it. */
  #word: { opening: string; answer: string } | undefined;

  constructor(draft: DraftReply) {
    this.#draft = draft;
  }

  write(delta: string): void {
    this.#pending += delta;
    while (!TAGS.some((tag) => tag.startsWith(this.#pending))) {
      const token = TAGS.find((tag) => this.#pending.startsWith(tag)) ?? PLAIN_TEXT.exec(this.#pending)![0];
      this.#pending = this.#pending.slice(token.length);
      this.#read(token);
    }
  }

  /** Releases the text that was held back. Call it when the model has finished. */
  end(): void {
    this.#read(this.#pending);
  }

  #read(token: string) {
    const { kind } = this.#phase;
    if (kind !== "answer" && this.#closesReasoning(token)) {
      if (kind === "untagged") this.#draft.clear();
      return this.#enter({ kind: "answer" });
    }
    if (this.#word && this.#closesWord(token, this.#word.opening)) {
      this.#draft.clear(this.#word.answer);
      return this.#enter({ kind: "answer" });
    }
    if (kind !== "reasoning" && this.#opensReasoning(token)) {
      const isWord = /[\p{L},] $/u.test(this.#before) && /^[ .,]/.test(this.#pending);
      if (!isWord || this.#draft.isTruncated)
        return this.#enter({ kind: "reasoning", opening: CLOSINGS.has(token) ? token : "<think>" });
      this.#word = { opening: token, answer: this.#draft.text };
    }

    this.#before = (this.#before + token).slice(-LOOKBEHIND);
    if (kind !== "reasoning") this.#draft.append(this.#draft.text ? token : token.trimStart());
    // Stop the model once the draft is full, unless its text may still turn out to be reasoning.
    if (kind === "answer" && this.#draft.isTruncated) this.#draft.end("cut-off");
  }

  #enter(phase: ReasoningFilterPhase) {
    this.#phase = phase;
    this.#before = "";
    this.#word = undefined;
  }

  /** An opening tag is only mentioned if it is quoted or in a code block. */
  #opensReasoning(token: string): boolean {
    if (!CLOSINGS.has(token)) return TOOL_TAGS.includes(token) && !this.#draft.text;
    const isInCodeBlock = this.#draft.text.split("```").length % 2 === 0;
    return !isInCodeBlock && !ENDS_IN_OPENING_QUOTE.test(this.#before);
  }

  /** A tag that looked like a word did open reasoning if it is closed, except in a phrase that just names the pair. */
  #closesWord(token: string, opening: string): boolean {
    const isNamed = [" and ", "...", " ... "].some((link) => this.#before.endsWith(opening + link));
    return token === CLOSINGS.get(opening) && !isNamed && !ENDS_IN_OPENING_QUOTE.test(this.#before);
  }

  /**
   * A closing tag is only mentioned if it is quoted, or if a mentioned opening tag is on the same line or starts an
   * earlier one. Any other counts, even in a code block, because reasoning often has unbalanced fences, and signing it
   * is worse than losing the start of an answer.
   */
  #closesReasoning(token: string): boolean {
    const openings = this.#phase.kind === "reasoning" ? [this.#phase.opening] : [...CLOSINGS.keys()];
    const opening = openings.find((tag) => CLOSINGS.get(tag) === token);
    if (!opening || ENDS_IN_OPENING_QUOTE.test(this.#before)) return false;
    const index = this.#before.lastIndexOf(opening);
    if (index <= this.#before.lastIndexOf(token)) return true;
    return this.#before.includes("\n", index) && !/\n *$/.test(this.#before.slice(0, index));
  }
}
