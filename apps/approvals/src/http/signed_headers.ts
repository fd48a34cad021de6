/** A callback's receiver must know that the agent has sent it. So each attempt has a signature in the format of Standard Webhooks. */
import { fromBase64url } from "@conclave/client/extension";

const SECRET = /^whsec_([A-Za-z0-9+/]{32,86}={0,2})$/;

/** Returns the headers that sign `body` now. Throws if the secret has another form. */
export async function signedHeaders(secret: string | undefined, id: string, body: string): Promise<object> {
  const encoded = SECRET.exec(secret ?? "")?.[1];
  if (encoded === undefined) throw new Error("the secret must be `whsec_`, and then 24 to 64 bytes in base64");
  const seconds = String(Math.floor(Date.now() / 1_000));
  const key = await crypto.subtle.importKey("raw", fromBase64url(encoded), { name: "HMAC", hash: "SHA-256" }, false, [
    "sign",
  ]);
  const signed = new TextEncoder().encode(`${id}.${seconds}.${body}`);
  const signature = new Uint8Array(await crypto.subtle.sign("HMAC", key, signed));
  return {
    "webhook-id": id,
    "webhook-timestamp": seconds,
    "webhook-signature": `v1,${btoa(String.fromCharCode(...signature))}`,
  };
}
