/** All parts of a chat must write a name, a time or a size in the same way, and in the app's language. This file does that for them. */
import { isTime } from "../../rules/content/fields.js";
import { markHidden } from "../../rules/content/hidden.js";
import type { Party } from "../../rules/types.js";
import { describeError } from "../../rules/util/foreign_error.js";
import type { OnInvalid } from "./rules/app_calls.js";
import { checkedWords } from "./rules/custom_words.js";
import { CHAT_WORDS, type ChatWords } from "./words.js";

/** The props that {@link Chat} and {@link ConversationList} share. */
export interface ChatAppearance {
  /** Replaces any of the English words, and gives users their names. A word that throws or gives no text is logged, and its default is shown. */
  readonly words?: Partial<ChatWords> | undefined;
  /** The language tag for times, sizes and lists, such as `de-CH`. By default, and in place of an invalid one, the browser's. */
  readonly locale?: string | undefined;
  /** Is added to the class of the outer element. */
  readonly className?: string | undefined;
}

/** A group can have 32 members, and a drop thousands of files. A line has room for a few. */
const NAMES_MAX = 3;

const DATE_PARTS = {
  today: {},
  thisYear: { day: "numeric", month: "short" },
  otherYear: { day: "numeric", month: "short", year: "numeric" },
} as const;

function checkedLocales(locale: string | undefined, onInvalid: OnInvalid): string[] {
  try {
    return Intl.getCanonicalLocales(locale);
  } catch (error) {
    onInvalid("locale", describeError(error));
    return [];
  }
}

export class Presenter {
  readonly words: ChatWords;
  readonly #locales: string[];
  readonly #onInvalid: OnInvalid;
  readonly #lists: Intl.ListFormat;
  readonly #today: Date;
  /** A formatter is slow to make, and `toLocaleString` would make one for each call. */
  readonly #times: Partial<Record<keyof typeof DATE_PARTS, Intl.DateTimeFormat>> = {};
  readonly #sizes: Partial<Record<"kilobyte" | "megabyte", Intl.NumberFormat>> = {};

  constructor({ words, locale }: ChatAppearance, today: Date, onInvalid: OnInvalid) {
    this.words = checkedWords(CHAT_WORDS, words, onInvalid);
    this.#locales = checkedLocales(locale, onInvalid);
    this.#onInvalid = onInvalid;
    this.#today = today;
    this.#lists = new Intl.ListFormat(this.#locales);
  }

  /** A user chooses her id, and often her name too. She must neither pose as "You" nor hide characters in it. */
  name(party: Party): string {
    const name = this.words.party(party);
    return markHidden(name === this.words.you ? party : name);
  }

  list(names: readonly string[]): string {
    return this.#lists.format(names);
  }

  names(parties: readonly Party[]): string {
    return this.list(parties.map((party) => this.name(party)));
  }

  /** Like `list`, but ends a long list with a count. */
  shortList<Item>(items: readonly Item[], nameOf: (item: Item) => string): string {
    if (items.length <= NAMES_MAX) return this.list(items.map(nameOf));
    const named = items.slice(0, NAMES_MAX - 1).map(nameOf);
    return this.list([...named, this.words.others(items.length - named.length)]);
  }

  someNames(parties: readonly Party[]): string {
    return this.shortList(parties, (party) => this.name(party));
  }

  /** Gives the day too, unless it is today. */
  time(ms: number): string {
    // The backend chooses some times, and a formatter throws for one that is no date.
    if (!isTime(ms)) {
      this.#onInvalid("time", "it is no date");
      return "?";
    }
    const date = new Date(ms);
    const year = date.getFullYear() === this.#today.getFullYear() ? "thisYear" : "otherYear";
    const age = date.toDateString() === this.#today.toDateString() ? "today" : year;
    const parts = { ...DATE_PARTS[age], hour: "numeric", minute: "2-digit" } as const;
    return (this.#times[age] ??= new Intl.DateTimeFormat(this.#locales, parts)).format(date);
  }

  size(bytes: number): string {
    // From here on, the kilobytes would be rounded to 1,000.
    const isLarge = bytes >= 999_950;
    const format = { style: "unit", unit: isLarge ? "megabyte" : "kilobyte", maximumFractionDigits: 1 } as const;
    const sizes = (this.#sizes[format.unit] ??= new Intl.NumberFormat(this.#locales, format));
    // A tiny file must not seem empty.
    return sizes.format(Math.max(bytes / (isLarge ? 1e6 : 1e3), 0.1));
  }
}
