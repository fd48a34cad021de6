/**
 * Removes harmless invisible characters from *prose*, meaning text that one person writes for another. Text pasted from
 * a web page or a word processor often contains them, such as the soft hyphens in a long German word, and flagging each
 * one would teach readers to ignore warnings. Because `stripHarmlessInvisibles` removes them, a model cannot read
 * anything into them either.
 *
 * Never use it on data, keys or names, where a program distinguishes "alice" from the same letters with a soft hyphen.
 * `docs/evidence.md` refers other verifiers to this file for the exact rule.
 */
import { CAN_REORDER, CASED } from "./direction_controls.js";
import type { HiddenTextMarker } from "./hidden_text.js";

/** Matches a word that contains one of the invisible characters that `stripHarmlessInvisibles` removes from words. */
// oxlint-disable-next-line no-misleading-character-class -- It looks for single code points.
const WORD = /(?<![^ \t\r\n])[^ \t\r\n]*[\xad\u200b\u200c\u200e\u2060\ufe0f\ufeff][^ \t\r\n]*/g;

/**
 * Matches a word that looks like a number, an address, a path or a link. Such words are not tidied, because someone may
 * copy them into a program.
 */
const LIKE_CODE = /[\d#$%&+/=@\\_|~]|[.:][A-Za-z]/;

const SOFT_HYPHEN = /* @__PURE__ */ new RegExp(String.raw`(?<=${CASED}|[\u0300-\u036f])\xad(?=${CASED})`, "g");

/**
 * Matches a single invisible character at either end of a word. One inside a word is not removed, because it could turn
 * "nowhere" into "now here".
 */
// oxlint-disable-next-line no-misleading-character-class -- It looks for single code points.
const AT_EDGE = /^[\u200b\u200c\u200e\u2060\ufe0f\ufeff]|[\u200b\u200e\u2060\ufeff]$/g;

/** Matches a variation selector that chooses a glyph for a Chinese character, as in many Japanese names. */
const VARIANT = /(?<=[\u3400-\u9fff\u{20000}-\u{323af}])[\ufe00-\ufe02\u{e0100}-\u{e010f}]/gu;

/**
 * The maximum number of invisible characters, not counting soft hyphens, that are removed from a text. Any more could
 * encode a hidden message.
 */
const STRAYS_MAX = 8;

/**
 * Removes invisible characters that do not affect the meaning. Text that also hides anything else is returned
 * unchanged, so that all of its hidden characters are flagged.
 */
export function stripHarmlessInvisibles(text: string, marker: HiddenTextMarker): string {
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
