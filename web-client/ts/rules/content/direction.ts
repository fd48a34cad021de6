/**
 * Judges whether the invisible direction controls of a text can change how it reads. Start at `misdirects`.
 *
 * In Unicode's bidirectional algorithm (UAX 9), a *mark* is an invisible letter, and numbers follow the letter before them. An
 * *isolate* is laid out alone, and then placed as one object. So the rule needs only a text's *shape*: one class for each character.
 * `docs/receipt-format.md` defines it, and decision 0069 says what it lets pass.
 */

/** The three marks, and the four characters that begin or end an isolate. */
export const DIRECTION_CONTROLS = String.raw`\u061c\u200e\u200f\u2066-\u2069`;

/** The common combining marks. */
export const COMBINING = String.raw`\u0300-\u036f\u0483-\u0489\u0591-\u05bd\u05c1\u05c2\u064b-\u065f\u0670\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff\u2de0-\u2dff\ufe20-\ufe2f`;

const HAS_CONTROL = /* @__PURE__ */ new RegExp(`[${DIRECTION_CONTROLS}]`);

/** The first match counts. Any other character counts as a number of its own: it must not move, and it does not end a mark's effect. */
const CLASSES: readonly (readonly [string, RegExp])[] = [
  [
    "L",
    /[A-Za-z\xc0-\xd6\xd8-\xf6\xf8-\u02af\u0391-\u03ce\u0400-\u0481\u1e00-\u1eff\u3041-\u3096\u4e00-\u9fff\uac00-\ud7a3]/,
  ],
  ["R", /[\u05be\u05d0-\u05f4\u061b\u061f-\u064a\u0671-\u06d5\u0750-\u077f\ufdfc]/],
  ["", /* @__PURE__ */ new RegExp(String.raw`[${COMBINING}\r]|\u200c|\u200d|\ufe0f`)],
  ["9", /[\d\u0660-\u0669\u06f0-\u06f9]/],
  ["l", /\u200e/],
  ["r", /[\u061c\u200f]/],
  ["<l", /\u2066/],
  ["<r", /\u2067/],
  ["<", /\u2068/],
  [">", /\u2069/],
  ["n", /\n/],
  ["_", / /],
  [",", /[,\u060c]/],
  [".", /[./:\u066b\u066c]/],
  ["-", /[-\xa0\u202f]/],
  ["~", /\u2013/],
  ["*", /[\t!-+;-~\xa1-\xb1\xbb\xd7\u066a\u2009-\u205e\u20a0-\u20cf\u2190-\u22ff\u2600-\u2775\u{1f300}-\u{1faff}]/u],
];

/** An Arabic date has a mark before each slash. It runs from right to left, and its year shows which end is which. */
const DATE = /(?<!9)(?:99?r\.){1,2}9999(?!9)/g;

const ISOLATE = /<([^<>n]*)>/g;
const ISOLATE_DEPTH_MAX = 3;

/** `S` and `s` are a letter and a mark in the same direction as the line, and `O` and `o` are opposite to it. */
const REORDERS = [
  // A mark turns two numbers against the letter before them.
  /S[^SOo]*o[^SO9]*9[^SO9]*9/,
  /O(?=[^SO9]*9[^SO9]*9)[^SOs]*s[^SO9]*9/,
  // It moves a number up to the previous one, or a decimal point to the number's other end.
  /9[^SO9_o]*o[^S9]*9|o[.,]9|9[.,]o/,
  // It parts two words of an opposite phrase, which then change places.
  /O[^SO9,s]*s[^SO9,]*O/,
];

/** Returns the class of each character. */
function shapeOfText(text: string): string {
  return Array.from(text, (character) => CLASSES.find(([, members]) => members.test(character))?.[0] ?? "*9*").join("");
}

/** Whether the first word outside the isolates is written from right to left. */
export const beginsRightToLeft = (line: string): boolean => /^[^LR]*RR/.test(shapeOfText(line).replace(ISOLATE, "I"));

/** The first letter gives a line its direction. A mark before it does so only if most letters agree. Arabic dates and times need no letter. */
function isRightToLeft(shape: string): boolean {
  const surplus = shape.split("R").length - shape.split("L").length;
  const first = /[LRlr]/.exec(shape)?.[0];
  if (first === "r" && surplus > 0) return true;
  if (first === "l" && surplus < 0) return false;
  return /^[^LR]*R|^D(?:[D_,~]|99?(?:\.99){1,2})*$/.test(shape);
}

/** Judges a shape in which each isolate is an `I`. */
function reorders(shape: string): boolean {
  const isReversed = isRightToLeft(shape);
  if (isReversed ? /[Ll][^LlRrnD]*D/.test(shape) : shape.includes("D")) return true;
  // Every script writes a phone number's groups from left to right. A range means the same from either end.
  const numbers = (isReversed ? shape.replace(/l\*?9+(?:[_-]9+)+/g, "l9") : shape)
    .replace(/9+(?:[.,]9+)*|D/g, "9")
    .replaceAll("9~9", "9");
  const line = numbers.replace(/[LlRr]/g, (sign) => (isReversed ? "OoSs" : "SsOo").charAt("LlRr".indexOf(sign)));
  // An opposite mark at the start turns the whole line. Only a number with its unit survives that.
  if (/^[^SOso]*o/.test(line) && /[OIn]|_$|9.*9|^[^S]*S[^so]*[so].*[S9]/.test(line)) return true;
  const placed = `S${line.replaceAll("n", "S").replaceAll("I", "s9")}`;
  return REORDERS.some((pattern) => pattern.test(placed));
}

/** Whether a control stands inside a word or a number, or where no layout needs one. */
function isMisplaced(shape: string): boolean {
  if (/[lr]{4}|<[lr]*>|L[lr<>]+L|R[lr]+R/.test(shape)) return true;
  if (/[RrD]/.test(shape) && /[9D][L.,*-]*[lr<>][L.,*lr<>-]*[9D]/.test(shape)) return true;
  return /(?<!<)[lr]/.test(shape) && !/[R9D]/.test(shape);
}

/** Whether a text has direction controls that can mislead. It assumes that the text is shown alone, as with `dir="auto"`. */
export function misdirects(text: string): boolean {
  if (!HAS_CONTROL.test(text)) return false;
  // The Arabic mark makes "12-34" two numbers. A reader of Hebrew does not expect that.
  if (text.includes("\u061c") && /[\u05d0-\u05f4]/.test(text) && /\d[^\d .,]+\d/.test(text)) return true;
  const whole = shapeOfText(text).replace(DATE, "D");
  const isolated: string[] = [];
  let outer = whole;
  for (let depth = 0; depth < ISOLATE_DEPTH_MAX; depth += 1) {
    isolated.push(...Array.from(outer.matchAll(ISOLATE), ([, content = ""]) => content));
    outer = outer.replace(ISOLATE, "I");
  }
  if (isMisplaced(whole) || /[<>]/.test(outer)) return true;
  // A page can take the direction from the whole text, or from each line.
  const parts = [outer, ...outer.split("n"), ...isolated];
  // Without a letter outside them, isolates run from left to right, whatever they contain.
  return parts.some((part) => reorders(part) || (/^[^LRI]*I[^LRI]*I[^LR]*$/.test(part) && whole.includes("R")));
}
