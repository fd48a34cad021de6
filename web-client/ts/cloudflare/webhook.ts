/**
 * Verifies and parses the deployment's webhooks. The webhook URL is public, so each request is authenticated with an
 * HMAC signature in the Standard Webhooks format.
 */
import { fromBase64url, toBase64url } from "../rules/util/base64url.js";
import { readBody } from "../rules/util/read_body.js";
import type { Bytes } from "../rules/util/bytes.js";

/** The maximum size of a webhook body. Genuine bodies are under 300 bytes. */
const BODY_BYTES_MAX = 4_096;

/**
 * The maximum difference between a request's timestamp and the local clock. A replay within this window merely wakes
 * the agent.
 */
const TOLERANCE_MS = 300_000;

/** Matches the single signature that the deployment sends: a base64-encoded HMAC-SHA256. */
const SIGNATURE = /(?:^| )v1,([A-Za-z0-9+/]{43}=)(?: |$)/;

/** A webhook's payload: the topic (base64url) that has a new envelope, and that envelope's sequence id (in decimal). */
export interface WebhookPayload {
  readonly topic: string;
  readonly sequenceId: string;
}

/** Verifies that the deployment signed a request and returns its body, or `undefined` if verification fails. */
export async function readVerifiedBody(signingKey: Bytes, request: Request): Promise<string | undefined> {
  const [id, seconds, signatures] = ["id", "timestamp", "signature"].map((name) =>
    request.headers.get(`webhook-${name}`),
  );
  const signature = SIGNATURE.exec(signatures ?? "")?.[1];
  const isRecent = Math.abs(Number(seconds) * 1_000 - Date.now()) <= TOLERANCE_MS;
  if (!id || signature === undefined || !isRecent) return undefined;
  // Expected: a truncated body. Anyone can send one, and receives status 401.
  const body = await readBody(request.body, BODY_BYTES_MAX).catch(() => undefined);
  if (body === undefined) return undefined;
  const signed = await new Blob([`${id}.${seconds}.`, body]).arrayBuffer();
  const key = await crypto.subtle.importKey("raw", signingKey, { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
  const isSigned = await crypto.subtle.verify("HMAC", key, fromBase64url(signature), signed);
  return isSigned ? body.text() : undefined;
}

/** Parses a webhook body. Returns `undefined` for an unrecognised format, which a later release may send. */
export function parseWebhookPayload(body: string): WebhookPayload | undefined {
  try {
    const { topic, sequence_id: sequenceId } = JSON.parse(body);
    const isId = typeof sequenceId === "string" && /^\d{1,19}$/.test(sequenceId);
    return isId ? { topic: toBase64url(fromBase64url(topic)), sequenceId } : undefined;
  } catch {
    // Expected: a parse error for a body in an unrecognised format.
    return undefined;
  }
}
