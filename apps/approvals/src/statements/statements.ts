/**
 * An approval must be provable without the conversation that carried it. So its request, decisions and outcome are *statements*, each with
 * its own signature. This file signs and verifies them with the endpoint's key and its pinned Registry key. `makeReceipt` bundles them into
 * one file, with the Registry's timestamp.
 *
 * A statement carries its signer's *card*: the Registry's certificate of that agent's name and key. The checks are in
 * `statements/rules/check.ts`.
 */
import { type AgentAddress, ConclaveError } from "@conclave/client";
import {
  abortable,
  canonicalJson,
  encodeContent,
  type ExtendedEndpoint,
  invalidField,
  parseStatement,
  partyOf,
  type Payload,
  type PayloadOf,
  type Statement,
} from "@conclave/client/extension";
import { type Checked, claimsOf, type Trust, verifyStatement } from "./rules/check.js";
import type { EntryTrust } from "./rules/entry.js";
import { type Receipt, signersOf, type Statements } from "./rules/receipt.js";
import { keysOf, mergeRotations } from "./rules/rotations.js";

/** The fields of a payload that its author chooses. */
export type Unsigned<Kind extends Payload["kind"]> = { readonly kind: Kind } & Omit<PayloadOf<Kind>, "version" | "by">;

async function trustOf(endpoint: ExtendedEndpoint): Promise<Trust> {
  const { x, rotations = "" } = await endpoint.registryKey();
  return { keys: keysOf(x, rotations), isSigned: (...signed) => endpoint.signatures.isSigned(...signed) };
}

/** What this endpoint relies on when it verifies an entry of these askers' receipt store. */
export async function entryTrustOf(endpoint: ExtendedEndpoint, askers: readonly AgentAddress[]): Promise<EntryTrust> {
  const { x: registryKey, rotations = "" } = await endpoint.registryKey();
  return { registryKey, rotations, askers, isSigned: (...signed) => endpoint.signatures.isSigned(...signed) };
}

/**
 * Signs a statement as this endpoint's user, or as its agent if it has none. It needs no network, and stores nothing.
 *
 * @throws `content-invalid` if a field is not valid, or the statement is too large or too deep for a post.
 */
export async function signStatement<Kind extends Payload["kind"]>(
  endpoint: ExtendedEndpoint,
  fields: Unsigned<Kind>,
): Promise<Checked<PayloadOf<Kind>>> {
  // The copy has only JSON, and the caller cannot change it after it is signed.
  const json = encodeContent([{ ...fields, version: 1, by: partyOf(endpoint) }]);
  const [payload] = JSON.parse(json) as unknown[];
  const field = invalidField(payload);
  if (field !== undefined) throw new ConclaveError("content-invalid", `the ${fields.kind}'s \`${field}\` is not valid`);
  const [card, jws] = await endpoint.signatures.signStatement(canonicalJson(payload));
  const statement = parseStatement<Kind>({ card: JSON.parse(card) as unknown, payload, jws });
  if (statement === undefined)
    throw new ConclaveError("content-invalid", `the ${fields.kind} is too large for a post, or is nested too deeply`);
  const checked = await verifyStatement(statement, await trustOf(endpoint));
  if (typeof checked === "string") throw new Error(`this agent's own statement does not verify: ${checked}`);
  return checked;
}

/**
 * Verifies a statement with the Registry that this endpoint trusts. Returns `undefined` if it is false.
 *
 * @throws the errors of `Endpoint.isRegistered`, but only for a card that no known key has signed. Check it again later.
 */
export async function checkStatement<Said extends Payload>(
  endpoint: ExtendedEndpoint,
  statement: Statement<Said>,
): Promise<Checked<Said> | undefined> {
  let checked = await verifyStatement(statement, await trustOf(endpoint));
  const signer = checked === "card" ? claimsOf(statement.card) : undefined;
  // The Registry may have a new key. The endpoint learns it when it looks up a card of that key.
  if (signer !== undefined && (await endpoint.isRegistered(signer.agent)))
    checked = await verifyStatement(statement, await trustOf(endpoint));
  return typeof checked === "string" ? undefined : checked;
}

/**
 * Like {@link checkStatement}, for a statement that counts only if the author of its post has signed it. Another's card causes no
 * lookup, so an author cannot make its reader ask the Registry for name after name.
 */
export async function checkAuthored<Said extends Payload>(
  endpoint: ExtendedEndpoint,
  statement: Statement<Said>,
  author: AgentAddress,
): Promise<Checked<Said> | undefined> {
  return claimsOf(statement.card)?.agent === author ? checkStatement(endpoint, statement) : undefined;
}

/** Returns the Registry's timestamp of a receipt with the rotations that it knows, or `undefined` if it does not answer. */
async function dateOf(endpoint: ExtendedEndpoint, undated: Omit<Receipt, "timestamp">) {
  const agentIds = signersOf(undated).map(({ agentId }) => agentId);
  const line = await endpoint.signatures
    .timestamp(new Blob([canonicalJson(undated)]), agentIds)
    .catch(endpoint.log.onFailure("dating a receipt"));
  return line === undefined ? undefined : (JSON.parse(line) as Receipt["timestamp"] & Pick<Receipt, "rotations">);
}

/** The receipt of statements that this endpoint has checked, without a date. It needs no network. */
export async function undatedReceipt(
  endpoint: ExtendedEndpoint,
  { request, decisions, outcome }: Statements,
): Promise<Receipt> {
  const { x: registryKey, rotations = "" } = await endpoint.registryKey();
  return { request, decisions, outcome, registryKey, rotations, timestamp: null };
}

/** Lets the Registry date a receipt. It stays without a date if the Registry does not answer within 10 seconds. */
export async function withDate(endpoint: ExtendedEndpoint, { timestamp: _, ...given }: Receipt): Promise<Receipt> {
  let date = await dateOf(endpoint, given);
  // The Registry may have signed with a key that the receipt does not have yet. The receipt must lead to that key.
  const undated = { ...given, rotations: mergeRotations(given.rotations, date?.rotations ?? "") };
  if (undated.rotations !== given.rotations) date = await dateOf(endpoint, undated);
  if (date === undefined) return { ...undated, timestamp: null };
  const { signature, states, time } = date;
  return { ...undated, timestamp: { signature, ...(states && { states }), time } };
}

export const receiptFile = (text: string): Blob => new Blob([text], { type: "application/json" });

/**
 * Returns `receipt.json`, with today's date if the Registry answers.
 *
 * @throws the signal's reason.
 */
export async function makeReceipt(
  endpoint: ExtendedEndpoint,
  statements: Statements,
  { signal }: { readonly signal?: AbortSignal | undefined } = {},
): Promise<Blob> {
  const dating = withDate(endpoint, await undatedReceipt(endpoint, statements));
  return receiptFile(canonicalJson(await abortable(dating, signal)));
}
