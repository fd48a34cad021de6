/** A user id can be any text. This file writes one into a sentence, so that it cannot pose as another id or as the sentence's own words. */

/** Nothing else in a sentence looks like this: it has no space, and a name has no `@`. */
const MAIL_ADDRESS = /^[\w.+-]+@[a-z\d.-]+$/i;

/** Whether a user id has spaces, or characters outside ASCII. Either can make it look like another id. */
export const isUnusual = (userId: string): boolean => /[^!-~]/.test(userId);

/** Such as `dana@example.org` or `user "auth0|5f7c"`. Every character outside ASCII is written as its code. */
export function userText(userId: string): string {
  if (MAIL_ADDRESS.test(userId)) return userId;
  const code = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return `user ${JSON.stringify(userId).replace(/[^ -~]|(?<= ) /g, code)}`;
}
