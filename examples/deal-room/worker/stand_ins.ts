// Replace this file with your app's login, email and payments. This login accepts any address, and the rest only logs.
import { env as bindings } from "cloudflare:workers";
import type { Agreement, Deal } from "../rules/types.ts";

const env = bindings as { STAND_IN_LOGIN?: string; PAGE_URL: string };
const USER_COOKIE = /(?:^|; )user=([^;]+)/;

// .dev.vars is never deployed, so this login cannot be deployed by accident.
if (env.STAND_IN_LOGIN !== "local") throw new Error("Replace the login, or add STAND_IN_LOGIN=local to .dev.vars.");

/** Parses a user id, which is an email address in printable ASCII. Returns `undefined` for any other value. */
export const parseUser = (text: unknown) =>
  typeof text === "string" && /^(?=[!-~]{3,254}$)[^@]+@[^@]+$/.test(text) ? text.toLowerCase() : undefined;

export const getSignedInUser = ({ headers }: Request) => parseUser(headers.get("cookie")?.match(USER_COOKIE)?.[1]);
export const isSupport = (user: string | undefined) => user === "support@example.org";
export const nameOf = (user: string) => user[0].toUpperCase() + user.slice(1, user.indexOf("@"));

export async function sendMail(to: string, text: string, deal: Deal): Promise<void> {
  console.log(`Mail to ${to}: ${text} ${env.PAGE_URL}?deal=${deal.id}`);
}

/** Is retried until it returns, so use the deal's id as an idempotency key, and do not throw for a declined card. */
export async function onAgreement(deal: Deal, { offer }: Agreement): Promise<void> {
  console.log(`Agreement in deal ${deal.id}: the offer ${offer} was accepted.`);
}
