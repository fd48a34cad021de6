/**
 * A webhook's address is public, so its receiver must check who has called. This file verifies and parses the deployment's webhooks, which
 * have HMAC signatures in the format of Standard Webhooks.
 */
import { fromBase64url, toBase64url } from "../rules/util/base64url.js";
import { readBody } from "../rules/util/read_body.js";
import type { Bytes } from "../rules/util/bytes.js";

/** The deployment's bodies have under 300 bytes. */
const BODY_BYTES_MAX = 4_096;

/** How far a request's time may be from ours. Replaying it within that time only wakes the agent. */
const TOLERANCE_MS = 300_000;

/** The deployment sends one signature: HMAC-SHA256 in base64. */
const SIGNATURE = /(?:^| )v1,([A-Za-z0-9+/]{43}=)(?: |$)/;

/** A webhook's payload: this topic (base64url) has a new envelope with this id (decimal digits). */
export interface Pushed {
  readonly topic: string;
  readonly sequenceId: string;
}

/** Returns the body of a request that the deployment has signed. */
export async function signedBody(signingKey: Bytes, request: Request): Promise<string | undefined> {
  const [id, seconds, signatures] = ["id", "timestamp", "signature"].map((name) =>
    request.headers.get(`webhook-${name}`),
  );
  const signature = SIGNATURE.exec(signatures ?? "")?.[1];
  const isRecent = Math.abs(Number(seconds) * 1_000 - Date.now()) <= TOLERANCE_MS;
  if (!id || signature === undefined || !isRecent) return undefined;
  // Expected: a body that breaks off. Anybody can send one, and gets the status 401.
  const body = await readBody(request.body, BODY_BYTES_MAX).catch(() => undefined);
  if (body === undefined) return undefined;
  const signed = await new Blob([`${id}.${seconds}.`, body]).arrayBuffer();
  const key = await crypto.subtle.importKey("raw", signingKey, { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
  const isSigned = await crypto.subtle.verify("HMAC", key, fromBase64url(signature), signed);
  return isSigned ? body.text() : undefined;
}

/** Returns `undefined` for a body of another form, which a later release may send. */
export function parsePushed(body: string): Pushed | undefined {
  try {
    const { topic, sequence_id: sequenceId } = JSON.parse(body);
    const isId = typeof sequenceId === "string" && /^\d{1,19}$/.test(sequenceId);
    return isId ? { topic: toBase64url(fromBase64url(topic)), sequenceId } : undefined;
  } catch {
    // Expected: a parser's error for that other form.
    return undefined;
  }
}
