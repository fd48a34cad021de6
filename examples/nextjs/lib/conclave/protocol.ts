// What the app's server and the Worker share: signed tokens, the witnesses' names and the formats of their calls.
import type { MissingFile, RecordedPost } from "@conclave/client/cloudflare";
import { errors, type JWTPayload, jwtVerify, SignJWT } from "jose";

/** What a token is good for. One secret signs all three kinds, so this keeps a user's token out of the other routes. */
type Audience = "login" | "deals" | "records";

const SECRET_LENGTH_MIN = 32;

/** A token cannot be revoked, so this is also how long a copy of a login token outlives its session. */
const LIFETIME = "5 minutes";

/** Some or all of a record's new, reliable posts. The same delivery can arrive more than once. */
export interface Delivery {
  readonly kind: "delivery";
  readonly dealId: string;
  /** The posts, oldest first. It is empty if the delivery only lists missing files. */
  readonly posts: readonly RecordedPost[];
  /** The attachments that had not been stored at the time. Only a `pending` one can still arrive. */
  readonly missingFiles: readonly Pick<MissingFile, "sha256" | "reason">[];
}

/** Says that a conversation's first post is waiting for a user. The same notice can arrive more than once. */
export interface Notice {
  readonly kind: "notice";
  /** Identifies the notice. Each conversation has at most one. */
  readonly id: string;
  readonly dealId: string;
  /** The user who wrote the post, such as `user:ann`. */
  readonly from: string;
  /** The user who must open the app, on the device that is a member, before the post can be certified. */
  readonly awaited: string;
}

/** The names of a deal's stored records, least recently updated first, and of its attachments. */
export interface EvidenceList {
  readonly records: readonly string[];
  readonly files: readonly string[];
}

/** Returns the names of a deal's two witnesses. They use a hash of its id, because a name has at most 32 characters. */
export async function witnessNames(dealId: string): Promise<[string, string]> {
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(dealId)));
  const hex = Array.from(digest.subarray(0, 12), (byte) => byte.toString(16).padStart(2, "0")).join("");
  return [`deal-${hex}-a`, `deal-${hex}-b`];
}

function toKey(secret: string | undefined): Uint8Array {
  if (secret === undefined || secret.length < SECRET_LENGTH_MIN)
    throw new Error(`WORKER_SECRET must have at least ${SECRET_LENGTH_MIN} characters`);
  return new TextEncoder().encode(secret);
}

export function signToken(secret: string | undefined, audience: Audience, claims: JWTPayload = {}): Promise<string> {
  const token = new SignJWT(claims).setProtectedHeader({ alg: "HS256" });
  return token.setAudience(audience).setExpirationTime(LIFETIME).sign(toKey(secret));
}

/** Returns the claims of a request's bearer token, or `null` if the token is missing, invalid or expired. */
export async function verifyToken(
  secret: string | undefined,
  audience: Audience,
  { headers }: Request,
): Promise<JWTPayload | null> {
  const token = headers.get("authorization")?.replace(/^Bearer /, "") ?? "";
  try {
    return (await jwtVerify(token, toKey(secret), { audience, algorithms: ["HS256"] })).payload;
  } catch (error) {
    if (error instanceof errors.JOSEError) return null;
    throw error;
  }
}
