/** Formats names, times and sizes, so that every part of the chat shows them consistently and in the app's language. */
import { isTime } from "../../rules/content/field_validators.js";
import { markHidden } from "../../rules/content/hidden_text.js";
import type { Party } from "../../rules/types.js";
import { describeError } from "../../rules/util/foreign_error.js";
import type { InvalidValueHandler } from "./rules/app_callbacks.js";
import { mergeCustomLabels } from "./rules/custom_labels.js";
import { withoutWitnesses } from "./rules/witnesses.js";
import { CHAT_LABELS, type ChatLabels } from "./labels.js";

/** The props that {@link Chat} and {@link ConversationList} share. */
export interface ChatAppearance {
  /**
   * Overrides any of the default English strings, including how users' names are displayed. If an entry throws or does
   * not produce a string, a warning is logged and the default is used.
   */
  readonly labels?: Partial<ChatLabels> | undefined;
  /**
   * The language tag used to format times, sizes and lists, such as `de-CH`. If it is missing or invalid, the browser's
   * locale is used.
   */
  readonly locale?: string | undefined;
  /**
   * A class name to add to the outer element, whose default styles are in the `components` cascade layer. If you define
   * your own layers, list that one before any that should override it: `@layer reset, components, app;`. Sizes are in
   * `rem`, so a small root font size shrinks the component.
   */
  readonly className?: string | undefined;
}

/**
 * The longest list of names that is shown in full. A group can have 32 members and a drop can contain thousands of
 * files, but only a few fit on a line.
 */
const NAMES_MAX = 3;

const DATE_PARTS = {
  today: {},
  thisYear: { day: "numeric", month: "short" },
  otherYear: { day: "numeric", month: "short", year: "numeric" },
} as const;

function validateLocales(locale: string | undefined, onInvalid: InvalidValueHandler): string[] {
  try {
    return Intl.getCanonicalLocales(locale);
  } catch (error) {
    onInvalid("locale", describeError(error));
    return [];
  }
}

export class ChatPresenter {
  readonly labels: ChatLabels;
  /** The members that the app has named as witnesses. */
  readonly witnesses: readonly Party[];
  readonly #locales: string[];
  readonly #onInvalid: InvalidValueHandler;
  readonly #lists: Intl.ListFormat;
  readonly #today: Date;
  /** Cached date formatters. They are slow to construct, and `toLocaleString` would construct one on every call. */
  readonly #times: Partial<Record<keyof typeof DATE_PARTS, Intl.DateTimeFormat>> = {};
  readonly #sizes: Partial<Record<"kilobyte" | "megabyte", Intl.NumberFormat>> = {};

  constructor(
    { labels, locale }: ChatAppearance,
    today: Date,
    onInvalid: InvalidValueHandler,
    witnesses: readonly Party[] = [],
  ) {
    this.labels = mergeCustomLabels(CHAT_LABELS, labels, onInvalid);
    this.witnesses = witnesses;
    this.#locales = validateLocales(locale, onInvalid);
    this.#onInvalid = onInvalid;
    this.#today = today;
    this.#lists = new Intl.ListFormat(this.#locales);
  }

  /**
   * Returns the display name of a user or agent. Users choose their own ids and often their names, so this reveals
   * hidden characters and prevents anyone from posing as "You".
   */
  formatName(party: Party): string {
    const name = this.labels.displayName(party);
    return markHidden(name === this.labels.you ? party : name);
  }

  formatList(names: readonly string[]): string {
    return this.#lists.format(names);
  }

  formatNames(parties: readonly Party[]): string {
    return this.formatList(parties.map((party) => this.formatName(party)));
  }

  /** Formats items as a list, abbreviating a long one with a count, as in "Ann, Ben and 5 others". */
  formatShortList<Item>(items: readonly Item[], nameOf: (item: Item) => string): string {
    if (items.length <= NAMES_MAX) return this.formatList(items.map(nameOf));
    const named = items.slice(0, NAMES_MAX - 1).map(nameOf);
    return this.formatList([...named, this.labels.others(items.length - named.length)]);
  }

  formatShortNames(parties: readonly Party[]): string {
    return this.formatShortList(parties, (party) => this.formatName(party));
  }

  /** Like `formatShortNames`, but omits witnesses. If that leaves nobody, it refers to them without their names. */
  formatPeople(parties: readonly Party[]): string {
    const people = withoutWitnesses(parties, this.witnesses);
    if (people.length === 0 && parties.length > 0) return this.labels.witnesses(parties.length);
    return this.formatShortNames(people);
  }

  /** Formats a timestamp as a time of day, adding the date unless it is today. */
  formatTime(ms: number): string {
    // Some timestamps come from the backend, and a formatter throws on one that is not a valid date.
    if (!isTime(ms)) {
      this.#onInvalid("time", "not a valid date");
      return "?";
    }
    const date = new Date(ms);
    const year = date.getFullYear() === this.#today.getFullYear() ? "thisYear" : "otherYear";
    const age = date.toDateString() === this.#today.toDateString() ? "today" : year;
    const parts = { ...DATE_PARTS[age], hour: "numeric", minute: "2-digit" } as const;
    return (this.#times[age] ??= new Intl.DateTimeFormat(this.#locales, parts)).format(date);
  }

  formatSize(bytes: number): string {
    // At this size and above, the value would round to 1,000 kB.
    const isLarge = bytes >= 999_950;
    const format = { style: "unit", unit: isLarge ? "megabyte" : "kilobyte", maximumFractionDigits: 1 } as const;
    const sizes = (this.#sizes[format.unit] ??= new Intl.NumberFormat(this.#locales, format));
    // Show at least 0.1 kB, so that a tiny file does not look empty.
    return sizes.format(Math.max(bytes / (isLarge ? 1e6 : 1e3), 0.1));
  }
}
