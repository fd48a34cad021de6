/**
 * Sanitises the name of a received file, which can be anything that its author chose, such as `../x`. The same
 * sanitised name is used to display the file and to save it. Start at `safeFileName`.
 */
import { DIRECTION_CONTROLS } from "./direction_controls.js";
import { INVISIBLE } from "./hidden_text.js";

/**
 * Matches control characters, invisible characters, and characters that are special to a file system or in shell
 * redirection.
 */
const UNSAFE = /* @__PURE__ */ new RegExp(`[${INVISIBLE}${DIRECTION_CONTROLS}\t\n\r<>:"|?*]`, "gu");
/**
 * Matches leading and trailing dots and whitespace. Without the lookbehind, a long run of dots inside a name would take
 * quadratic time.
 */
const LOOSE_ENDS = /^[.\s]+|(?<![.\s])[.\s]+$/g;
const WINDOWS_DEVICE = /^(?=(?:con|conin\$|conout\$|clock\$|prn|aux|nul|(?:com|lpt)[\d¹²³]) *(?:\.|$))/i;

/**
 * The maximum length of a file name, in bytes. File systems allow 255, but a browser needs space for " (1)" and
 * ".crdownload", or it truncates the name itself.
 */
const NAME_BYTES_MAX = 230;
/** The number of trailing characters that are kept when a long name is shortened. */
const ENDING_LENGTH = 24;

/**
 * Applies the harmless changes that a browser would make to a file name on saving, and drops stacked accents that would
 * overflow the line.
 */
export const normalizeFileName = (name: string): string =>
  name
    .replace(/[ \xa0\u1680\u2000-\u200a\u202f\u205f\u3000]+/g, " ")
    .replace(/^~|~$|[%\u0600-\u0605\u06dd\u070f\u0890\u0891\u08e2]/g, "_")
    .replace(/\.(?:desktop|lnk|local|scf|url)$/i, "$&.download")
    .replace(/(\p{M}{8})\p{M}+/gu, "$1");

/**
 * Shortens an overlong file name by removing its middle. The end is kept because the extension determines which program
 * opens the file.
 */
function shortenFileName(name: string): string {
  const encoder = new TextEncoder();
  if (encoder.encode(name).length <= NAME_BYTES_MAX) return name;
  const ending = `…${Array.from(name).slice(-ENDING_LENGTH).join("")}`;
  const { read } = encoder.encodeInto(name, new Uint8Array(NAME_BYTES_MAX - encoder.encode(ending).length));
  return name.slice(0, read) + ending;
}

/**
 * Returns a safe name under which to display and save a file. It contains no folders, no hidden characters, and no
 * leading or trailing dots or spaces. A name longer than 230 bytes is shortened in the middle. Display it in full and
 * with `dir="ltr"`, so that the extension appears at the end.
 *
 * The author still chooses the extension, and can pick a name that collides with one of your own files, so save into a
 * folder reserved for received files.
 *
 * @example
 * ```ts
 * safeFileName("../../.bashrc"); // "bashrc"
 * ```
 */
export function safeFileName(name: string): string {
  const last = (name.split(/[/\\]/).at(-1) ?? "").replace(UNSAFE, "").replace(LOOSE_ENDS, "");
  return shortenFileName(normalizeFileName(last).replace(WINDOWS_DEVICE, "_")) || "file";
}
