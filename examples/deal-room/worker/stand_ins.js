// Replace this file with your app's login and email. This login accepts any address, and emails are only logged.
import { env } from "cloudflare:workers";

// .dev.vars is never deployed, so this login cannot be deployed by accident.
if (env.STAND_IN_LOGIN !== "local") throw new Error("Replace the login, or add STAND_IN_LOGIN=local to .dev.vars.");

/** Parses a user id, which is an email address. Returns `undefined` for any other value. */
export const parseUser = (text) =>
  typeof text === "string" && /^[\w.-]{1,64}@[\w.-]{1,64}$/.test(text) ? text.toLowerCase() : undefined;

export const getSignedInUser = (request) =>
  parseUser(request.headers.get("cookie")?.match(/(?:^|; )user=([^;]+)/)?.[1]);

export const isSupport = (user) => user === "support@example.org";

export async function sendMail(to, text, dealId) {
  console.log(`Mail to ${to}: ${text} ${env.PAGE_URL}?deal=${dealId}`);
}
