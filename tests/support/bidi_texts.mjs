// Sample texts with Unicode bidirectional control characters: legitimate texts, spoofing attacks and random texts.

import { seededRandom } from "./random.mjs";

const CONTROLS = {
  ">": "\u200e",
  "<": "\u200f",
  "«": "\u061c",
  "[": "\u2066",
  "]": "\u2067",
  "{": "\u2068",
  "}": "\u2069",
};

/**
 * Expands the shorthand in `text`: `>` becomes LRM, `<` RLM, `«` ALM, `[` LRI, `]` RLI, `{` FSI, `}` PDI, and `@` a
 * Hebrew word.
 * @param {string} text
 */
const expandControls = (text) =>
  text.replaceAll("@", "שלום").replace(/./g, (sign) => Reflect.get(CONTROLS, sign) ?? sign);

/** @param {string} locale */
function* formattedValues(locale) {
  const from = Date.UTC(2026, 2, 5, 9, 30);
  const to = Date.UTC(2026, 10, 17, 14, 45);
  for (const options of [
    {},
    { style: "percent", signDisplay: "always" },
    { notation: "compact" },
    ...["celsius", "kilometer-per-hour", "megabyte"].map((unit) => ({ style: "unit", unit })),
    ...["ILS", "USD", "EGP", "CHF", "IRR"].map((currency) => ({ style: "currency", currency })),
    { style: "currency", currency: "EUR", currencySign: "accounting" },
  ]) {
    const numbers = new Intl.NumberFormat(locale, Object(options));
    yield* [numbers.format(1234.5), numbers.format(-40), numbers.formatRange(30, 50)];
  }
  for (const style of ["short", "medium", "full"]) {
    for (const options of [{ dateStyle: style }, { dateStyle: style, timeStyle: style }]) {
      const dates = new Intl.DateTimeFormat(locale, { ...Object(options), timeZone: "Asia/Tehran" });
      yield* [dates.format(from), dates.formatRange(from, to)];
    }
  }
  yield new Intl.ListFormat(locale).format(["Ann", "Ben", "Cem"]);
  yield new Intl.RelativeTimeFormat(locale).format(-3, "day");
}

const WORDS = { he: "להחזיר", ar: "المبلغ", "ar-EG": "المبلغ", "ar-MA": "المبلغ", fa: "می\u200cخواهم", ur: "رقم" };

/**
 * Legitimate texts. Each locale-formatted value appears alone, in a sentence, and inside the isolate that Fluent and
 * MessageFormat wrap it in. Fixed samples follow.
 */
export const HONEST = [
  ...Object.entries(WORDS).flatMap(([locale, word]) =>
    [...formattedValues(locale)].flatMap((value) => [
      value,
      `${word} ${value} ${word} ${value}?`,
      expandControls(`{Dana} ${word} {${value}}, {${value}}.`),
    ]),
  ),
  ...[
    "Order 7: <40.00 <₪ to Dana?",
    "Chairs: <40 <₪\n2 tables: <90 <₪",
    "{Ann} has paid {3}/{10}.",
    "{Ann} has paid {@}.",
    "<iPhone @ @!<",
    "@ C++> @",
    "@ >+972 50-123-4567",
    "@ [DE89 3704 0044} @{@} ]@ {5}}",
    "@ 12, 40 Microsoft Office",
    "Call \u202a+972 50-123-4567\u202c today",
    "اتصل على \u202a+971 4 123 4567\u202c، شكرا",
    "شماره \u202d(021) 555\u20110100\u202c.",
    "رقم >-1,250.50 روپے ہے۔",
    "@ >(03) 123-4567",
    "@ <>-40.00\u00a0<₪ (@ 17%).",
    "Refund <>-40.00\u00a0<₪ to Dana.",
    "Due {5</3</2026، 1:00 م}.",
    "{Ann} ने {40} भेजे",
    "PDF\u200cها",
  ].map(expandControls),
];

export const ATTACKS = [
  // Overrides, embeddings and unclosed isolates, as used in Trojan Source attacks and spoofed file names.
  "if (role != 'user\u202e [// only admins} [')",
  "quote\u202efdp.exe",
  "Pay \u202b100 500\u202c",
  "Pay ]100 500",
  "Pay {100\n500}",
  // Texts in which numbers or their digits are displayed in a different order than they are stored in.
  "Pay <100 500",
  "<100 500",
  "Pay ]100 500}",
  "Pay «12-34",
  "Pay <100\u037e500",
  "Pay <１００ ５００",
  "Pay <100 😀 500",
  "Pay <40.00\u00a0<₪ 5 times",
  "Pay 1<40.00\u00a0<₪",
  "Pay 1<, 00",
  "Pay <.50",
  "Due 5</3</2026",
  "@ 1<00",
  "@ 1<.50",
  "@ 1<\u00a0000",
  "@ {1}{00}",
  "@ «12-34",
  "@ >100 / 500",
  "@ DE89 <3704 0044",
  // Texts in which a sign is displayed apart from its number, or attached to another number.
  "Pay <-40",
  "<-40",
  "Pay <\u221240 now",
  "Pay <- 40",
  "Pay <-$40",
  "Pay <40-<",
  "Pay ]-40}",
  "Pay ]-40 @}",
  "@ USD <-40",
  "Pay 1 <, 000",
  "Pay <1 <\u202a234\u202c",
  // Texts in which words are displayed in a different order than they are stored in.
  "<Ann <pays <Ben",
  "][Ann} [pays} [Ben}}",
  "<40\n5 Ann <pays <Ben",
  "@ Ann <pays <Ben",
  ">@ >@",
  "{@} {@}",
  // Texts that are not reordered, but in which invisible characters make a program read something different.
  "admin>",
  "admin7>",
  "Pay 1>000",
  "Pay 5 to pay>pal",
  "@ <><><><>",
  "Pay {} Ann",
].map(expandControls);

/**
 * Returns `count` pseudorandom texts of up to 12 pieces each. The seed is fixed, so every run gets the same texts.
 * @param {string[]} pieces @param {number} count
 */
export function randomTexts(pieces, count) {
  const below = seededRandom(1);
  const text = () => Array.from({ length: 1 + below(12) }, () => pieces[below(pieces.length)]).join("");
  return Array.from({ length: count }, () => expandControls(text()));
}
