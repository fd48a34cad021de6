/**
 * Text that is pasted from a web page or a word processor brings invisible characters along, such as the soft hyphens in a long German
 * word. A mark for each would teach readers to ignore marks. So `tidyProse` removes them from *prose*: the words that a person writes for
 * a person. Nothing is left for a model to read in them.
 *
 * Never use it on data, a key or a name, where a program tells "alice" from the same letters with a soft hyphen.
 * `docs/evidence.md` describes the rule under "Pasted text", so change both together.
 */
import { CAN_REORDER, CASED } from "./direction.js";
import type { TextMarker } from "./hidden.js";

/** A word that has one of the characters which are removed from words. */
// oxlint-disable-next-line no-misleading-character-class -- It looks for single code points.
const WORD = /(?<![^ \t\r\n])[^ \t\r\n]*[\xad\u200b\u200c\u200e\u2060\ufe0f\ufeff][^ \t\r\n]*/g;

/** A number, an address, a path or a link. Somebody may copy it into a program. */
const LIKE_CODE = /[\d#$%&+/=@\\_|~]|[.:][A-Za-z]/;

const SOFT_HYPHEN = /* @__PURE__ */ new RegExp(String.raw`(?<=${CASED}|[\u0300-\u036f])\xad(?=${CASED})`, "g");

/** One character at either end of a word. Inside a word, it could turn "nowhere" into "now here". */
// oxlint-disable-next-line no-misleading-character-class -- It looks for single code points.
const AT_EDGE = /^[\u200b\u200c\u200e\u2060\ufe0f\ufeff]|[\u200b\u200e\u2060\ufeff]$/g;

/** Chooses one way to draw a Chinese character, as in many Japanese names. */
const VARIANT = /(?<=[\u3400-\u9fff\u{20000}-\u{323af}])[\ufe00-\ufe02\u{e0100}-\u{e010f}]/gu;

/** With more characters than this, apart from the soft hyphens, a text could spell a second one. */
const STRAYS_MAX = 8;

/** Removes the invisible characters that change no meaning. A text that hides anything else is returned as it is, so that all gets its mark. */
export function tidyProse(text: string, marker: TextMarker): string {
  if (!marker.hasHidden(text)) return text;
  const needsMarks = CAN_REORDER.test(text);
  let strays = 0;
  const drop = (stray: string): string => {
    if (stray === "\u200e" && needsMarks) return stray;
    strays += 1;
    return "";
  };
  const tidy = text
    .replace(WORD, (word) => (LIKE_CODE.test(word) ? word : word.replace(SOFT_HYPHEN, "").replace(AT_EDGE, drop)))
    .replace(VARIANT, drop);
  return strays > STRAYS_MAX || marker.hasHidden(tidy) ? text : tidy;
}
