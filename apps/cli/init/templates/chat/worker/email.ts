// The stand-in login uses email addresses as user ids, so the page and the Worker must spell them the same way.

const EMAIL = /^[\p{L}\p{M}\p{N}.!#$%&'*+/=?^_`{|}~-]+@[\p{L}\p{M}\p{N}._-]+$/u;
const BYTES_MAX = 254;

export const EMAIL_ADVICE = "Enter one email address, such as dana@example.org.";

/** Returns a typed email address in canonical form, or `undefined` if it is invalid. Phones type ’ for '. */
export function parseEmail(text: string): string | undefined {
  const email = text.trim().toLowerCase().normalize().replaceAll("’", "'");
  return EMAIL.test(email) && new TextEncoder().encode(email).length <= BYTES_MAX ? email : undefined;
}
