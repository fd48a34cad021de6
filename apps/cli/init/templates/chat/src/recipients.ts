// Reads the people to chat with from a list of email addresses, whether typed or pasted from a mail program.

import { parseEmail } from "../worker/email.ts";

/** Splits one entry of a list into its addresses, leaving out "and" and the name in `Dana Lee <dana@example.org>`. */
function splitEntry(entry: string): string[] {
  const words = entry.match(/<[^<>]*>|[^\s<]+|</g) ?? [];
  const isName = (index: number) =>
    words
      .slice(index + 1)
      .find((word) => /[@<]/.test(word))
      ?.startsWith("<");
  return words
    .filter((word, index) => /[@<]/.test(word) || !(isName(index) || /^(and|&|\.)$/i.test(word)))
    .map((word) => word.replace(/\.$/, "").replace(/^<(.+)>$/, "$1"));
}

/**
 * Returns the distinct addresses in `text`, apart from the user's `own`. They may be separated by commas, semicolons or
 * spaces. Throws an error for the user to read if anything else is listed, or nobody is.
 */
export function parseRecipients(text: string, own: string | undefined): string[] {
  // A quoted name can contain a separator, as in `"Lee, Dana" <dana@example.org>`.
  const entries = text.replace(/"[^"]*"\s*</g, " <").split(/[,;，；、،]/);
  const emails = entries.flatMap(splitEntry).map((word) => {
    const email = parseEmail(word);
    if (email === undefined) throw new Error(`“${word}” is not an email address.`);
    return email;
  });
  if (emails.length === 0) throw new Error("Enter one or more email addresses, such as dana@example.org.");
  const others = [...new Set(emails)].filter((email) => email !== own);
  if (others.length === 0) throw new Error("That is your own address. Enter someone else's.");
  return others;
}
