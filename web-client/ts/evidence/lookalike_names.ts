/**
 * Detects names and user ids that could be mistaken for others. A report writes non-ASCII characters as escapes, but an
 * app shows them as they are, so a member may have been deceived even though the report's reader is not. Accents and
 * other alphabets alone are not suspicious.
 */
import { detectSpoofing } from "../rules/content/spoofed_text.js";

/**
 * Pairs of a character and the one that it resembles, each preceded by a space: Cyrillic and Greek with Latin, then
 * Persian with Arabic.
 */
const HOMOGLYPH_PAIRS =
  " АA ВB ЕE ЅS ІI ЈJ КK МM НH ОO РP СC ТT УY ХX ҮY ԚQ ԜW ӀI аa вb гr еe ѕs іi јj кk мm нh оo пn рp сc тt уy хx ьb " +
  "үy һh ԁd ԛq ԝw ӏl ѵv ΑA ΒB ΕE ΖZ ΗH ΙI ΚK ΜM ΝN ΟO ΡP ΤT ΥY ΧX αa γy ηn ιi κk νv οo ρp ςc τt υu χx ωw " +
  "\u06cc\u064a \u0649\u064a \u06a9\u0643";

/** Matches what a reader easily overlooks: accents, invisible characters, whitespace and separators. */
const OVERLOOKED = /[\u0300-\u036f]|[\p{Default_Ignorable_Code_Point}\p{Cc}\p{Pd}\s._]/gu;

/**
 * Matches a non-ASCII letter of a script that has too many look-alikes of ASCII letters to list, such as "ı" or "օ". It
 * is assumed to resemble any ASCII character.
 */
const RESEMBLES_ASCII = /(?!\p{ASCII})[\p{sc=Latin}\p{sc=Armenian}\p{sc=Cherokee}\p{sc=Coptic}\p{sc=Lisu}]/u;

/** Matches whitespace other than a single space between words, or a quotation mark that seems to end a quoted id. */
const MISLEADING_SPACE = /^ | $| {2}|[^\S ]|" /;

/** Matches a letter of a script other than Latin that has look-alikes of ASCII letters. */
const LOOKALIKE_SCRIPT = /[\p{sc=Armenian}\p{sc=Cherokee}\p{sc=Coptic}\p{sc=Cyrillic}\p{sc=Greek}\p{sc=Lisu}]/u;

const mixesScripts = (word: string): boolean => /[A-Za-z]/.test(word) && LOOKALIKE_SCRIPT.test(word);

/** Matches the phonetic forms of "a", "g" and "i", and the small capitals. */
const PHONETIC_LETTER = /[\u0251\u0261\u0269\u1d00-\u1d2b]/;

/** Returns whether a character is a typographic variant of ASCII text, such as a full-width letter or a ligature. */
const isAsciiVariant = (character: string): boolean =>
  !/\p{ASCII}/u.test(character) &&
  (/^\p{ASCII}+$/u.test(character.normalize("NFKC")) || PHONETIC_LETTER.test(character));

function replaceHomoglyph(character: string): string {
  const start = HOMOGLYPH_PAIRS.indexOf(` ${character}`);
  return start < 0 ? character : HOMOGLYPH_PAIRS.charAt(start + 2);
}

/** Returns the characters of a name, normalised so that easily confused ones become equal. */
function skeletonOf(name: string): string[] {
  const letters = Array.from(name.normalize("NFKD").replace(OVERLOOKED, ""), replaceHomoglyph);
  const skeleton = letters
    .join("")
    .toLowerCase()
    .replace(/[1i|]/g, "l")
    .replaceAll("0", "o")
    .replaceAll("rn", "m")
    .replaceAll("vv", "w");
  return Array.from(skeleton);
}

const canPassFor = (character: string, other: string): boolean =>
  character === other || (RESEMBLES_ASCII.test(character) && /\p{ASCII}/u.test(other));

/**
 * Returns whether two names or user ids are equal or easily confused, such as "alice" and "A1ice", or "josé" and
 * "jose".
 */
export function looksAlike(one: string, other: string): boolean {
  const first = skeletonOf(one);
  const second = skeletonOf(other);
  if (first.length !== second.length) return false;
  return first.every((character, index) => {
    const counterpart = second[index] ?? "";
    return canPassFor(character, counterpart) || canPassFor(counterpart, character);
  });
}

/**
 * Returns whether a user id is deceptive whoever the other members are, because it has hidden characters, misleading
 * spaces, a variant of an ASCII character, or a word that mixes Latin letters with their look-alikes. A receipt usually
 * has only one user, so the id that is being imitated is not there to compare with.
 */
export function isDisguisedUserId(userId: string): boolean {
  return (
    detectSpoofing(userId).includes("hidden-text") ||
    MISLEADING_SPACE.test(userId) ||
    Array.from(userId).some(isAsciiVariant) ||
    userId.split(/[^\p{L}\p{M}]/u).some(mixesScripts)
  );
}
