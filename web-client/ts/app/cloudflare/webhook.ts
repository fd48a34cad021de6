/** Checks that a request is the deployment's webhook, signed as in Standard Webhooks. */

/** The deployment's bodies have under 300 bytes. */
const BODY_BYTES_MAX = 4_096;

/** How far a request's time may be from ours. Replaying it within that time only wakes the agent. */
const TOLERANCE_MS = 300_000;

/** The deployment sends one signature: HMAC-SHA256 in base64. */
const SIGNATURE = /(?:^| )v1,([A-Za-z0-9+/]{43}=)(?: |$)/;

export async function isSignedWith(signingKey: Uint8Array<ArrayBuffer>, request: Request): Promise<boolean> {
  const [id, seconds, signatures] = ["id", "timestamp", "signature"].map((name) =>
    request.headers.get(`webhook-${name}`),
  );
  const signature = SIGNATURE.exec(signatures ?? "")?.[1];
  const isRecent = Math.abs(Number(seconds) * 1_000 - Date.now()) <= TOLERANCE_MS;
  const body = id && signature && isRecent ? await shortBody(request).catch(() => undefined) : undefined;
  if (body === undefined || signature === undefined) return false;
  const signed = Uint8Array.from([...new TextEncoder().encode(`${id}.${seconds}.`), ...body]);
  const key = await crypto.subtle.importKey("raw", signingKey, { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
  const claimed = Uint8Array.from(atob(signature), (character) => character.charCodeAt(0));
  return crypto.subtle.verify("HMAC", key, claimed, signed);
}

/** Returns `undefined` for a body that is too long, without reading the rest. */
async function shortBody({ body }: Request): Promise<number[] | undefined> {
  const [reader, bytes] = [body?.getReader(), [] as number[]];
  for (let piece = await reader?.read(); piece?.done === false; piece = await reader?.read()) {
    if (bytes.length + piece.value.length > BODY_BYTES_MAX) return void (await reader?.cancel());
    bytes.push(...piece.value);
  }
  return bytes;
}
