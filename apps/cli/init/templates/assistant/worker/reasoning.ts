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

const CODE_FENCE = /^ *(?:```|~~~).*|```\S*$/m;

/** Matches the text between two tags in a sentence that just names them. */
const BETWEEN_NAMED_TAGS = /^(|\.\.\.| (and|\.\.\.|(tag|block|token)s?\b.*) )$/s;

/** How many characters before a tag are examined. */
const LOOKBEHIND = 500;

/** Appends a model's text to a draft, without its reasoning. */
export class ReasoningFilter {
  readonly #draft: DraftReply;
  /** The tag that is open, and the text after it, which is withheld. */
  #reasoning: { opening: string; text: string } | undefined;
  /** Whether any reasoning has ended. Until then, a closing tag without an opening tag retracts the text so far. */
  #isAnswer = false;
  /** The end of the text that has been read since reasoning last started or ended. */
  #before = "";
  /** Text that is held back until it is clear whether it is a tag. */
  #pending = "";
  /** The opening tags that turned out to be words of the answer. */
  readonly #mentioned = new Set<string>();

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

  /**
   * Releases the text that was held back. A tag inside a complete answer that was never closed is a word of that
   * answer, unless it is directly followed by what could be reasoning.
   */
  end(isComplete: boolean): void {
    this.#read(this.#pending);
    this.#pending = "";
    if (!this.#reasoning || !this.#draft.text) return;
    const { opening, text } = this.#reasoning;
    if (!isComplete || /^[a-z\n]/i.test(text)) return this.#draft.end("cut-off");
    this.#mentioned.add(opening);
    this.#reasoning = undefined;
    this.write(opening + text);
    this.end(true);
  }

  #read(token: string) {
    if (this.#closesReasoning(token)) return this.#close(token);
    if (!this.#reasoning && this.#opensReasoning(token)) {
      this.#reasoning = { opening: CLOSINGS.has(token) ? token : "<think>", text: "" };
      this.#before = "";
      return;
    }
    this.#before = (this.#before + token).slice(-LOOKBEHIND);
    if (this.#reasoning) this.#reasoning.text += token;
    else this.#draft.append(this.#draft.text ? token : token.trimStart());
    // Stop the model once the draft is full, unless its text may still turn out to be reasoning.
    if (this.#isAnswer && this.#draft.isTruncated) this.#draft.end("cut-off");
  }

  #close(closing: string) {
    const reasoning = this.#reasoning;
    this.#reasoning = undefined;
    this.#before = "";
    if (reasoning && this.#draft.text && BETWEEN_NAMED_TAGS.test(reasoning.text))
      return this.#draft.append(reasoning.opening + reasoning.text + closing);
    // Reasoning whose opening tag is in the prompt may use that tag as a word.
    const isUntagged = !reasoning || (/[\p{L},] $/u.test(this.#draft.text) && /^[ .,].*\n/.test(reasoning.text));
    if (isUntagged && !this.#isAnswer) this.#draft.clear();
    this.#isAnswer = true;
  }

  /** An opening tag is only mentioned if it is quoted or in code. */
  #opensReasoning(token: string): boolean {
    if (!CLOSINGS.has(token)) return TOOL_TAGS.includes(token) && !this.#draft.text;
    const line = this.#before.slice(this.#before.lastIndexOf("\n") + 1);
    const isInCode = line.split(/(?<!`)`(?!`)/).length % 2 === 0 || this.#openCodeBlock() !== undefined;
    return !isInCode && !ENDS_IN_OPENING_QUOTE.test(this.#before) && !this.#mentioned.has(token);
  }

  /**
   * A closing tag is only mentioned if it is quoted, or if a mentioned opening tag is on the same line, starts an
   * earlier one or is in the same code block. Any other counts, even in a code block, because reasoning often has
   * unbalanced fences, and signing it is worse than losing the start of an answer.
   */
  #closesReasoning(token: string): boolean {
    const openings = this.#reasoning ? [this.#reasoning.opening] : this.#isAnswer ? [] : [...CLOSINGS.keys()];
    const opening = openings.find((tag) => CLOSINGS.get(tag) === token);
    if (!opening || ENDS_IN_OPENING_QUOTE.test(this.#before)) return false;
    // In code, the opening tag may have attributes.
    if (this.#openCodeBlock()?.includes(opening.slice(0, -1))) return false;
    const index = this.#before.lastIndexOf(opening);
    if (index <= this.#before.lastIndexOf(token)) return true;
    return this.#before.includes("\n", index) && !/\n *$/.test(this.#before.slice(0, index));
  }

  /** Returns the text of the code block in which the draft ends, if any. */
  #openCodeBlock(): string | undefined {
    const parts = this.#draft.text.split(CODE_FENCE);
    return parts.length % 2 === 0 ? parts.at(-1) : undefined;
  }
}
