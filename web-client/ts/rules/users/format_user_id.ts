/**
 * Formats a user id for use in a sentence. An id can be arbitrary text, so it must not be able to pass for another id
 * or for part of the surrounding sentence.
 */

/**
 * Matches a plain email address, which is safe to show unquoted: it has no spaces, and agent names cannot contain `@`.
 */
const MAIL_ADDRESS = /^[\w.+-]+@[a-z\d.-]+$/i;

/**
 * Returns whether a user id contains spaces or anything other than printable ASCII, which could make it look like
 * another id.
 */
export const hasUnusualCharacters = (userId: string): boolean => /[^!-~]/.test(userId);

/**
 * Formats a user id for display in a sentence, such as `dana@example.org` or `user "auth0|5f7c"`. Non-ASCII characters
 * are written as `\u` escapes.
 */
export function formatUserId(userId: string): string {
  if (MAIL_ADDRESS.test(userId)) return userId;
  const code = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return `user ${JSON.stringify(userId).replace(/[^ -~]|(?<= ) /g, code)}`;
}
