/**
 * All parts of a card must write a value, a name, a time or a size in the same way, and in the app's language. This file does that for
 * them.
 */
import type { Party } from "@conclave/client/app";
import { ValueView } from "@conclave/client/extension";
import { createElement as h, type ReactNode } from "react";
import { CARD_WORDS, type CardWords } from "./words.js";

export class Presenter extends ValueView<ReactNode> {
  readonly words: CardWords;
  readonly #locale: string | undefined;

  constructor(own: Partial<CardWords> | undefined, locale: string | undefined) {
    const words = { ...CARD_WORDS, ...own };
    super(h, words);
    this.words = words;
    this.#locale = locale;
  }

  party(address: Party): ReactNode {
    return this.text(this.words.party(address));
  }

  time(ms: number, timeStyle: "short" | "medium" = "short"): ReactNode {
    const date = new Date(ms);
    const text = date.toLocaleString(this.#locale, { dateStyle: "medium", timeStyle });
    // A server may be in another time zone.
    return h("time", { dateTime: date.toISOString(), dir: "auto", suppressHydrationWarning: true }, text);
  }

  size(bytes: number): string {
    return Math.ceil(bytes / 1000).toLocaleString(this.#locale, { style: "unit", unit: "kilobyte" });
  }
}

/** The card's own words have an element of their own, so that no signed text can continue them. */
export const label = (words: string): ReactNode => h("span", { className: "conclave-label" }, words);
