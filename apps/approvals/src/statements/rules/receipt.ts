/**
 * Anybody with the Registry's key must be able to check an approval, years later and offline. This file parses and verifies the receipt of
 * an approval, in the steps of `docs/receipt-format.md`. Start at `verifyReceipt`.
 */
import {
  canonicalJson,
  type DecisionPayload,
  type Form,
  fromBase64url,
  is32Bytes,
  isJson,
  isObject,
  isRegistryTime,
  isSignedStates,
  matching,
  NEED_MAX,
  type OutcomePayload,
  parseStatement,
  type RequestPayload,
  type SignedStates,
  signerStates,
  type Statement,
  STATEMENT_DEPTH_MAX,
  toBase64url,
  wrongField,
} from "@conclave/client/extension";
import type { Member, SignerState } from "@conclave/client/verify";
import { claimsOf, hashOf, type IsSigned, type StatementProblem, type Trust, verifyStatement } from "./check.js";
import { type Ended, outcomeProblem, type OutcomeProblem } from "./outcome.js";
import { areRotationsOf, isRotations, keysOf } from "./rotations.js";

/** The statements of an approval that has ended. */
export interface Statements {
  readonly request: Statement<RequestPayload>;
  /** Those that the outcome names, in its order. */
  readonly decisions: readonly Statement<DecisionPayload>[];
  readonly outcome: Statement<OutcomePayload>;
}

export const statementsIn = ({ request, decisions, outcome }: Ended): Statements => ({
  request: request.statement,
  decisions: decisions.map(({ statement }) => statement),
  outcome: outcome.statement,
});

/** The agents that have signed, each once. The outcome has the request's card. */
export function signersOf({ request, decisions }: Statements): Member[] {
  const cards = [request, ...decisions].flatMap(({ card }) => claimsOf(card) ?? []);
  return [...new Map(cards.map((card) => [card.agentId, card])).values()];
}

/** A well-formed receipt. Its signatures may be false. */
export interface Receipt extends Statements {
  /** The Registry's first key, in base64url. */
  readonly registryKey: string;
  /** The rotations that lead to its later keys, in base64url. */
  readonly rotations: string;
  /** The Registry's signature over the other fields, its time and the signers' states; `null` if the Registry did not answer. */
  readonly timestamp: { readonly signature: string; readonly states?: SignedStates; readonly time: string } | null;
}

/** The contents of a valid receipt. */
export interface VerifiedReceipt extends Ended {
  /** The Registry's time: RFC 3339, in UTC. */
  readonly existedBefore: string | undefined;
  /** The signers' states at that time. */
  readonly states: readonly SignerState[];
}

/** Why a well-formed receipt is not valid. */
export type ReceiptProblem = "rotation" | "timestamp" | StatementProblem | OutcomeProblem;

/** The largest receipt, in bytes. Two full posts and 64 rotations need 76 KB. */
export const RECEIPT_BYTES_MAX = 131_072;

const TIMESTAMP_DOMAIN = "conclave/registry/v1/timestamp\0";

const TIMESTAMP: Form = {
  signature: /* @__PURE__ */ matching(/^[\w-]+$/),
  states: (value) => value === undefined || isSignedStates(value),
  time: isRegistryTime,
};

const RECEIPT: Form = {
  request: (value) => parseStatement(value, "request") !== undefined,
  decisions: (list) =>
    Array.isArray(list) && list.length <= NEED_MAX && list.every((value) => parseStatement(value, "decision")),
  outcome: (value) => parseStatement(value, "outcome") !== undefined,
  registryKey: is32Bytes,
  rotations: isRotations,
  timestamp: (value) => value === null || (isObject(value) && wrongField(value, TIMESTAMP) === undefined),
};

/** Parses a receipt's text. A failure is `newer-format`, or a sentence that says what is malformed. */
export function parseReceipt(text: string): Receipt | "newer-format" | { readonly malformed: string } {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    // Expected: a SyntaxError.
    return { malformed: "it is not JSON" };
  }
  // With any other spelling, two readers could see two values, for example where a key occurs twice.
  if (!isObject(value) || !isJson(value, STATEMENT_DEPTH_MAX + 2) || canonicalJson(value) !== text)
    return { malformed: "it is not an object in canonical JSON" };
  const field = wrongField(value, RECEIPT);
  if (field === undefined) return value as unknown as Receipt;
  const version: unknown = (value as Partial<Receipt>).request?.payload?.version;
  if (typeof version === "number" && version > 1) return "newer-format";
  return { malformed: Object.hasOwn(RECEIPT, field) ? `its \`${field}\` is not valid` : "it has an unknown field" };
}

/** Whether the Registry has dated a SHA-256, which is in base64url. */
async function isTimestamp(
  timestamp: NonNullable<Receipt["timestamp"]>,
  sha256: string,
  { keys, isSigned }: Trust,
): Promise<boolean> {
  const utf8 = new TextEncoder();
  const hash = fromBase64url(sha256);
  const said = utf8.encode(timestamp.time + (timestamp.states ? canonicalJson(timestamp.states) : ""));
  const message = toBase64url(Uint8Array.from([...utf8.encode(TIMESTAMP_DOMAIN), ...hash, ...said]));
  for (const key of keys) if (await isSigned(key, message, timestamp.signature)) return true;
  return false;
}

/** Verifies a receipt under the key that it names. **The caller must compare `registryKey` with a key that it trusts.** */
export async function verifyReceipt(receipt: Receipt, isSigned: IsSigned): Promise<VerifiedReceipt | ReceiptProblem> {
  const { timestamp, ...dated } = receipt;
  const { registryKey, rotations } = receipt;
  if (!(await areRotationsOf(registryKey, rotations, isSigned))) return "rotation";
  const trust = { keys: keysOf(registryKey, rotations), isSigned };
  const request = await verifyStatement(receipt.request, trust);
  if (typeof request === "string") return request;
  const decisions = [];
  for (const statement of receipt.decisions) {
    const decision = await verifyStatement(statement, trust);
    if (typeof decision === "string") return decision;
    decisions.push(decision);
  }
  const outcome = await verifyStatement(receipt.outcome, trust);
  if (typeof outcome === "string") return outcome;
  const problem = outcomeProblem({ request, decisions, outcome });
  if (problem !== undefined) return problem;
  // Last, because any other change breaks the timestamp too, and has a more telling name.
  if (timestamp !== null && !(await isTimestamp(timestamp, await hashOf(dated), trust))) return "timestamp";
  const states = signerStates(signersOf(receipt), timestamp ?? undefined);
  return { request, decisions, outcome, existedBefore: timestamp?.time, states };
}
