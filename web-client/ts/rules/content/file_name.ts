/**
 * The name of a received file is whatever its author wrote, such as `../x`. This file makes the one name under which the file is shown
 * and saved. Start at `safeFileName`.
 */
import { DIRECTION_CONTROLS } from "./direction.js";
import { INVISIBLE } from "./hidden.js";

/** Controls, invisible characters, and those that a file system or a shell's redirection treats specially. */
const UNSAFE = /* @__PURE__ */ new RegExp(`[${INVISIBLE}${DIRECTION_CONTROLS}\t\n\r<>:"|?*]`, "gu");
/** Without the lookbehind, a long run of dots inside a name would take quadratic time. */
const LOOSE_ENDS = /^[.\s]+|(?<![.\s])[.\s]+$/g;
const WINDOWS_DEVICE = /^(?=(?:con|conin\$|conout\$|clock\$|prn|aux|nul|(?:com|lpt)[\d¹²³]) *(?:\.|$))/i;

/** File systems allow 255. A browser needs room for " (1)" and ".crdownload", or it cuts the name itself. */
const NAME_BYTES_MAX = 230;
/** How many characters at the end of a long name are kept. */
const ENDING_LENGTH = 24;

/** Makes the harmless changes that a browser would make when it saves a file, and drops the accents that would be drawn outside the line. */
export const respelt = (name: string): string =>
  name
    .replace(/[ \xa0\u1680\u2000-\u200a\u202f\u205f\u3000]+/g, " ")
    .replace(/^~|~$|[%\u0600-\u0605\u06dd\u070f\u0890\u0891\u08e2]/g, "_")
    .replace(/\.(?:desktop|lnk|local|scf|url)$/i, "$&.download")
    .replace(/(\p{M}{8})\p{M}+/gu, "$1");

/** Cuts in the middle, because the ending decides which program opens the file. */
function fitted(name: string): string {
  const encoder = new TextEncoder();
  if (encoder.encode(name).length <= NAME_BYTES_MAX) return name;
  const ending = `…${Array.from(name).slice(-ENDING_LENGTH).join("")}`;
  const { read } = encoder.encodeInto(name, new Uint8Array(NAME_BYTES_MAX - encoder.encode(ending).length));
  return name.slice(0, read) + ending;
}

/**
 * Returns the name to show for a file, and to save it under. It has no folders, no hidden characters, and no dots or spaces at its ends.
 * A name of more than 230 bytes loses its middle. Show it whole and with `dir="ltr"`, so that its extension stands at its end.
 *
 * The extension is still the author's choice, and so is a clash with your own files: save into a folder that is only for received files.
 *
 * @example
 * ```ts
 * safeFileName("../../.bashrc"); // "bashrc"
 * ```
 */
export function safeFileName(name: string): string {
  const last = (name.split(/[/\\]/).at(-1) ?? "").replace(UNSAFE, "").replace(LOOSE_ENDS, "");
  return fitted(respelt(last).replace(WINDOWS_DEVICE, "_")) || "file";
}
