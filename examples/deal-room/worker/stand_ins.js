// Replace this file with your app's login and mail. The login believes any address, and mails go to the log.
import { env } from "cloudflare:workers";

// No deploy uploads .dev.vars.
if (env.STAND_IN_LOGIN !== "local") throw new Error("Replace the login, or put STAND_IN_LOGIN=local into .dev.vars.");

/** A user's id is her mail address. Returns `undefined` for any other value. */
export const parseUser = (text) =>
  typeof text === "string" && /^[\w.-]{1,64}@[\w.-]{1,64}$/.test(text) ? text.toLowerCase() : undefined;

export const userOf = (request) => parseUser(request.headers.get("cookie")?.match(/(?:^|; )user=([^;]+)/)?.[1]);

export const isSupport = (user) => user === "support@example.org";

export async function sendMail(to, text, dealId) {
  console.log(`Mail to ${to}: ${text} ${env.PAGE_URL}?deal=${dealId}`);
}
