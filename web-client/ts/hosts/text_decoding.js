/**
 * Decodes the text that people save or pipe to a command, which Windows tools often write in UTF-16 or with a byte
 * order mark.
 *
 * This file is plain JavaScript with no relative imports, because the `conclave` command runs it from a checkout before
 * anything has been built.
 */
import * as encoding from "@exodus/bytes/encoding-browser.js";

/**
 * Returns the encoding that a leading byte order mark names, or `null` if there is none. The type is spelled out,
 * because the published declarations cannot import a bundled library.
 *
 * @type {(start: Uint8Array | ArrayBuffer) => string | null}
 */
export const getBOMEncoding = encoding.getBOMEncoding;

/**
 * Decodes bytes with the WHATWG Encoding Standard's "decode" algorithm: as UTF-8, or in the encoding that their byte
 * order mark names. Returns `undefined` if they are not valid text. Does not run in a browser.
 *
 * Exported for Conclave's own tools. It may change or be removed in any release.
 *
 * @param {Uint8Array} bytes
 * @returns {string | undefined}
 * @beta
 */
export function decodeText(bytes) {
  const text = encoding.legacyHookDecode(bytes);
  // The algorithm never fails. It replaces invalid bytes with U+FFFD, which valid UTF-8 can also contain, and it turns
  // UTF-16 without a byte order mark into text with NUL characters.
  const hasInvalidBytes = text.includes("\ufffd") && !globalThis.process.getBuiltinModule("node:buffer").isUtf8(bytes);
  return hasInvalidBytes || text.includes("\0") ? undefined : text;
}
