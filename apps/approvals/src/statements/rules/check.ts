/**
 * Anybody could claim that a person has approved. So each request, decision and outcome is a signed *statement*, with its signer's *card*:
 * the Registry's certificate of that agent's name and key. This file verifies who signed a statement. Start at `verifyStatement`. The
 * caller supplies Ed25519, so nothing here needs the wasm module.
 */
import type { AgentAddress } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import {
  canonicalBytes,
  idOf,
  is32Bytes,
  isAgentName,
  isDevice,
  isDeviceOf,
  isJson,
  isRegistryTime,
  isUser,
  matching,
  type Payload,
  payloadOf,
  type Statement,
  STATEMENT_DEPTH_MAX,
  toBase64url,
} from "@conclave/client/extension";
import type { GeneralJws, Member } from "@conclave/client/verify";

/** Whether an Ed25519 key made a signature over a message. All three are base64url. */
export type IsSigned = (key: string, message: string, signature: string) => boolean | Promise<boolean>;

/** What a check relies on. */
export interface Trust {
  /** The Registry's first key and its successors, in base64url. */
  readonly keys: readonly string[];
  readonly isSigned: IsSigned;
}

/** A statement that is signed by the user or agent in its field `by`. It is plain JSON, so it can be stored. */
export interface Checked<Said extends Payload = Payload> {
  readonly statement: Statement<Said>;
  /** The SHA-256 of the canonical payload, in base64url. A request's hash is the id of its approval. */
  readonly hash: string;
  /** The agent that signed: a device of `by`, or `by` itself. A post with the statement counts only if this is its author. */
  readonly agent: AgentAddress;
  /** When the Registry issued that agent's card: RFC 3339, in UTC. */
  readonly registered: string;
}

/**
 * - `card`: no trusted key signed the card.
 * - `signature`: the card's key did not sign this payload as a statement.
 * - `signer`: the card does not stand for `by`.
 */
export type StatementProblem = "card" | "signature" | "signer";

const CARD_TYP = "application/vnd.sharness.agent-card+jws";
/** The wasm module signs only under this type (`src/statements.rs`). */
const STATEMENT_TYP = "application/conclave-approval+jws";

const isAgentId = /* @__PURE__ */ matching(/^agt_[\w-]{21}[AQgw]$/);

/** Returns the SHA-256 of a value's canonical JSON, in base64url. */
export async function hashOf(value: unknown): Promise<string> {
  return toBase64url(new Uint8Array(await crypto.subtle.digest("SHA-256", canonicalBytes(value))));
}

/** Reads a card's claims without verifying them. Returns `undefined` if they are malformed. */
export function claimsOf(card: GeneralJws): Member | undefined {
  try {
    const claims = payloadOf(card) as Member & { agentName: string };
    const { agentId, agentName, principalId, publicKey, issuedAt } = claims;
    const isValid =
      isJson(claims, STATEMENT_DEPTH_MAX) &&
      toBase64url(canonicalBytes(claims)) === card.payload &&
      isAgentName(agentName) &&
      isAgentId(agentId) &&
      typeof principalId === "string" &&
      is32Bytes(publicKey.x) &&
      isRegistryTime(issuedAt);
    return isValid ? { agent: `agent:${agentName}`, agentId, principalId, publicKey, issuedAt } : undefined;
  } catch {
    // Expected: a parser's error for a malformed card.
    return undefined;
  }
}

/** Whether `key` signed a JWS with exactly the header for this `typ`. */
async function isJws(
  key: string,
  typ: string,
  [header, payload, signature = ""]: readonly (string | undefined)[],
  isSigned: IsSigned,
): Promise<boolean> {
  const kid = `urn:ietf:params:oauth:jwk-thumbprint:sha-256:${await hashOf({ crv: "Ed25519", kty: "OKP", x: key })}`;
  if (header !== toBase64url(canonicalBytes({ alg: "Ed25519", kid, typ }))) return false;
  return isSigned(key, toBase64url(new TextEncoder().encode(`${header}.${payload}`)), signature);
}

async function isCard({ payload, signatures: [signed] }: GeneralJws, { keys, isSigned }: Trust): Promise<boolean> {
  for (const key of keys)
    if (await isJws(key, CARD_TYP, [signed.protected, payload, signed.signature], isSigned)) return true;
  return false;
}

/** Whether a verified card stands for a party. A device never stands for itself, or its user could count twice. */
const standsFor = async (card: Member, party: Party): Promise<boolean> =>
  isUser(party) ? isDeviceOf(card, idOf(party)) : party === card.agent && !isDevice(card);

/** Verifies the card, the signature, and that the card stands for `by`. */
export async function verifyStatement<Said extends Payload>(
  statement: Statement<Said>,
  trust: Trust,
): Promise<Checked<Said> | StatementProblem> {
  const { card, payload, jws } = statement;
  const signer = claimsOf(card);
  if (signer === undefined || !(await isCard(card, trust))) return "card";
  const [header, signature] = jws.split("..");
  const parts = [header, toBase64url(canonicalBytes(payload)), signature];
  if (!(await isJws(signer.publicKey.x, STATEMENT_TYP, parts, trust.isSigned))) return "signature";
  if (!(await standsFor(signer, payload.by))) return "signer";
  return { statement, hash: await hashOf(payload), agent: signer.agent, registered: signer.issuedAt };
}
