/**
 * A receipt must outlive its agent and its server, so an approval is stored in three forms: an `Asked` in the agent's own store, a `Row`
 * in the receipt store, and a `ReceiptEntry` in a backup. This file converts between them.
 *
 * It verifies no signature: the statements in a row were verified before it was written.
 */
import { ConclaveError } from "@conclave/client";
import { type Payload, type RequestPayload, sortable, type Statement, toBase64url } from "@conclave/client/extension";
import type { Asked } from "../asking/rules/asked.js";
import { type Checked, claimsOf, hashOf } from "../statements/rules/check.js";
import type { ReceiptEntry } from "../statements/rules/entry.js";
import type { Receipt } from "../statements/rules/receipt.js";
import { timeOf } from "../statements/rules/times.js";
import type { Row } from "./receipt_store.js";
import { hasReceipt, isHandedOver, stageOf } from "./rules/stage.js";

/** The key by which rows are sorted. */
export const positionOf = (request: Checked<RequestPayload>): string => `${sortable(timeOf(request))}/${request.hash}`;

/** The row of a request, while it has no receipt. */
export function openRow({ request, files, owner }: Pick<Asked, "request" | "files" | "owner">): Row {
  const { key, to } = request.statement.payload;
  const position = positionOf(request);
  const text = JSON.stringify(request.statement);
  return { key, position, stage: "open", asker: request.agent, to, owner, files, text };
}

/** Call it only for a row whose stage has a receipt. */
export const receiptIn = ({ text }: Row): Receipt => JSON.parse(text) as Receipt;

/** The row after its result has been *handed over*: `onApproval` or the HTTP API has finished with it. */
export const handedOver = (row: Row): Row => ({
  ...row,
  stage: stageOf({ isHandedOver: true, isDated: receiptIn(row).timestamp !== null }),
});

/** Adds a stored statement's hash and signer. */
async function checked<Said extends Payload>(statement: Statement<Said>): Promise<Checked<Said>> {
  const signer = claimsOf(statement.card);
  if (signer === undefined) throw new ConclaveError("corrupt", "the receipt store has a damaged card");
  return { statement, hash: await hashOf(statement.payload), agent: signer.agent, registered: signer.issuedAt };
}

export async function askedIn(row: Row): Promise<Asked> {
  const kept = { files: row.files, owner: row.owner };
  if (!hasReceipt(row.stage))
    return { ...kept, request: await checked(JSON.parse(row.text) as Statement<RequestPayload>) };
  const { request, decisions, outcome } = receiptIn(row);
  const ending = { outcome: await checked(outcome), decisions: await Promise.all(decisions.map(checked)) };
  return { ...kept, request: await checked(request), ending };
}

/** A row as a backup has it. */
export function entryOf({ stage, text, files, owner }: Row): ReceiptEntry {
  return hasReceipt(stage)
    ? { receipt: text, files, owner, isHandedOver: isHandedOver(stage) }
    : { request: JSON.parse(text) as Statement<RequestPayload>, files, owner };
}

/** Only this hash stays of an erased approval, because the key itself could name a user. */
export async function hashOfKey(key: string): Promise<string> {
  return toBase64url(new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(key))));
}
