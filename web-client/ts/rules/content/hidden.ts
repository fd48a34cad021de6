/**
 * The one rule for text that a person cannot see. A model reads such text, and a signature covers it, so everything that shows a
 * post calls `markHidden`. The rule does not look for unassigned characters: an old browser and a new Node would disagree on them.
 */

/** Controls, format characters, fillers, selectors, tags, private characters, and blanks that are no ordinary space. */
const HIDDEN = String.raw`\r(?!\n)|[^\P{Cc}\t\n\r]|[^\P{Cf}\u0600-\u0605\u06dd\u070f\u0890\u0891\u08e2]|[\p{DI}\p{Co}\p{Cs}\p{NChar}\u2028\u2029\u2800\ufffc\u{13441}\u{13442}\u{16fe4}\u{1d159}]|[\u2000-\u200a\u205f]{2}`;

const tags = (text: string): string => String.fromCodePoint(...Array.from(text, (tag) => 0xe0000 + tag.charCodeAt(0)));
const scripts = (names: string): string => `[${names.replace(/(\w+) ?/g, "\\p{scx=$1}")}]`;

/** Ordinary writing that needs an invisible character. Each begins with a visible one, and has no room for a hidden text. */
const ORDINARY = [
  `\u{1f3f4}(?:${["gbeng", "gbsct", "gbwls"].map(tags).join("|")})\u{e007f}`,
  String.raw`[\d#*]\ufe0f\u20e3`,
  String.raw`[\p{ExtPict}\p{EMod}][\ufe0e\ufe0f]?(?:\u200d(?=\p{ExtPict}))?`,
  String.raw`(?=[\p{L}\p{M}])(?!\p{sc=Latn})${scripts("Arab Beng Deva Gujr Guru Knda Mlym Orya Sinh Taml Telu")}[\u200c\u200d]`,
  String.raw`(?=[\p{L}\p{M}])${scripts("Khmr Laoo Mymr Thai")}[\u200b\u200c]`,
];

/**
 * A price as `Intl.NumberFormat` writes it in Hebrew, Arabic or Persian, with up to six marks of direction. It must not continue a
 * number, because a mark between two digits changes their order on the screen.
 */
const PRICE = /* @__PURE__ */ (() => {
  const mark = String.raw`[\u061c\u200e\u200f]`;
  const amount = String.raw`\p{Nd}+(?:[.,\u066b\u066c]\p{Nd}+)*`;
  const currency = String.raw`(?:[A-Z]{0,3}\p{Sc}[A-Z]{0,3}|[A-Z]{3,4}|(?:[\u0621-\u064a\u067e-\u06d3]{1,4}\.?){1,3})`;
  const [before, after] = [`${currency}\u00a0?${amount}`, `${amount}\u00a0${mark}{0,2}${currency}${mark}?`];
  return String.raw`(?<!\p{Nd}[.,]?)${mark}{1,2}(?:[-\u2212]${mark}?)?(?:${before}|${after})`;
})();

const RUNS = new RegExp(`${PRICE}|((?:${HIDDEN})+)|${ORDINARY.join("|")}`, "gu");

/** No language puts more than eight marks on a letter. Further ones are drawn outside the line, and make the layout slow. */
const STACKED_MARKS = /([\p{M}\u200b-\u200d]{8})([\p{M}\u200b-\u200d]+)/gu;

/** So much blank space pushes the rest of a text out of view. */
const GAP = { lines: 12, characters: 160 };

/** A model can decode a long list of codes, and a person cannot. So only the first is given. */
function note(run: string): string {
  const [first = "", ...more] = run;
  const code = `U+${first.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0")}`;
  return more.length === 0 ? `⟨${code}⟩` : `⟨${code} and ${more.length} more hidden⟩`;
}

/**
 * Replaces invisible characters by a visible note, such as `⟨U+202E⟩` or `⟨U+E0049 and 36 more hidden⟩`. Emoji, the joiners that
 * some scripts need, and the marks in a Hebrew or Arabic price stay.
 * Call it before you show another agent's text to a person or a model. The result is still not safe as HTML.
 */
export function markHidden(text: string): string {
  return text
    .replace(RUNS, (match, run: string | undefined) => (run === undefined ? match : note(run)))
    .replace(STACKED_MARKS, (_, kept: string, run: string) => kept + note(run))
    .replace(/\s{12,}/g, (gap) =>
      gap.length >= GAP.characters || gap.split("\n").length > GAP.lines ? note(gap) : gap,
    );
}

/** Like `JSON.stringify`, with {@link markHidden} applied to every string and key. */
export function markedJson(value: unknown, indent?: number): string {
  return JSON.stringify(value, null, indent).replace(/"[^"\\]*(?:\\.[^"\\]*)*"/g, (literal) =>
    JSON.stringify(markHidden(JSON.parse(literal) as string)),
  );
}
