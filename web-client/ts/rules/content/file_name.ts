/** The name of a received file is whatever its author wrote, such as `../x`. This file makes it safe to save under. */
import { DIRECTION_CONTROLS } from "./direction.js";
import { INVISIBLE } from "./hidden.js";

/** Controls, invisible characters, and those that a file system or a shell's redirection treats specially. */
const UNSAFE = /* @__PURE__ */ new RegExp(`[${INVISIBLE}${DIRECTION_CONTROLS}\t\n\r<>:"|?*]`, "gu");
const WINDOWS_DEVICE = /^(?=(?:con|conin\$|conout\$|prn|aux|nul|(?:com|lpt)[\d¹²³]) *(?:\.|$))/i;
const NAME_BYTES_MAX = 255;

/**
 * Returns a name without folders, hidden characters, and dots or spaces at its ends, of at most 255 bytes. Its extension is still the
 * author's choice, and so is a clash with your own files: save into a folder that is only for received files.
 *
 * @example
 * ```ts
 * safeFileName("../../.bashrc"); // "bashrc"
 * ```
 */
export function safeFileName(name: string): string {
  const trimmed = (text: string): string => text.replace(/^[.\s]+|[.\s]+$/g, "");
  const last = trimmed((name.split(/[/\\]/).at(-1) ?? "").replace(UNSAFE, "")).replace(WINDOWS_DEVICE, "_");
  const { read } = new TextEncoder().encodeInto(last, new Uint8Array(NAME_BYTES_MAX));
  return trimmed(last.slice(0, read)) || "file";
}
