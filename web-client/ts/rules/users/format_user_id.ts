/**
 * Formats a user id for use in a sentence. An id can be arbitrary text, so it must not be able to pass for another id
 * or for part of the surrounding sentence.
 */

/**
 * Matches a plain email address, which is safe to show unquoted: it has no spaces, and agent names cannot contain `@`.
 */
const MAIL_ADDRESS = /^[\w.+-]+@[a-z\d.-]+$/i;

/** Writes each UTF-16 code unit of `text` as a `\u` escape. */
export const toUnicodeEscapes = (text: string): string =>
  text.replace(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);

/**
 * Formats a user id for display in a sentence, such as `dana@example.org` or `user "auth0|5f7c"`. Non-ASCII characters
 * are written as `\u` escapes.
 */
export function formatUserId(userId: string): string {
  if (MAIL_ADDRESS.test(userId)) return userId;
  return `user ${JSON.stringify(userId).replace(/[^ -~]|(?<= ) /g, toUnicodeEscapes)}`;
}
