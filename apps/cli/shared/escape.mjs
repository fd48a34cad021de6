// Keeps text from controlling the terminal. Messages quote file names, arguments and servers' responses, any of which
// can contain escape sequences.

const escapeCodeUnit = (/** @type {string} */ unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;

/**
 * Replaces every character that could control the terminal or hide other text with a `\u` escape, except for line feeds
 * and tabs. JSON stays valid, and keeps its value.
 */
export function escapeControls(/** @type {string} */ text) {
  return text.replace(/(?![\n\t])[\p{C}\p{Zl}\p{Zp}]/gu, (found) => found.split("").map(escapeCodeUnit).join(""));
}
