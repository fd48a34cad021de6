/**
 * An agent's stored approvals, here *entries*, travel in backups and to a user's new device, and anybody on the way could change them. This
 * file has their form, and verifies them. Start at `verifyEntry`.
 *
 * Each function takes any value. It throws `invalid-file`, and says why.
 */
import { type AgentAddress, ConclaveError, type FilePart, readFiles } from "@conclave/client";
import {
  type Form,
  is32Bytes,
  isEqual,
  isObject,
  namedFile,
  parseStatement,
  type RequestPayload,
  type Statement,
  wrongField,
} from "@conclave/client/extension";
import { type Checked, type IsSigned, verifyStatement } from "./check.js";
import { partOf } from "./format.js";
import { parseReceipt, type Receipt, RECEIPT_BYTES_MAX, type VerifiedReceipt, verifyReceipt } from "./receipt.js";
import { keysOf } from "./rotations.js";
import type { Owner } from "./status.js";

/** A receipt's exact text, and the places and keys of its request's files. A device gets only this of an entry. */
export interface ReceiptWithFiles {
  readonly receipt: string;
  readonly files: readonly FilePart[];
}

/**
 * An approval that has ended; one that was open when the entry was copied; or the hash of an erased approval's key. `owner` says whether
 * the agent's own code or a caller over HTTP has asked, and `isHandedOver` whether that side has finished with the result.
 */
export type ReceiptEntry =
  | (ReceiptWithFiles & { readonly owner: Owner | undefined; readonly isHandedOver: boolean })
  | {
      readonly request: Statement<RequestPayload>;
      readonly files: readonly FilePart[];
      readonly owner: Owner | undefined;
    }
  | { readonly erased: string };

/** What a check relies on. */
export interface EntryTrust {
  /** The Registry's first key and the rotations that the reader knows, in base64url. */
  readonly registryKey: string;
  readonly rotations: string;
  /** The agents whose approvals the reader expects. */
  readonly askers: readonly AgentAddress[];
  readonly isSigned: IsSigned;
}

/** A receipt of an expected asker, with exactly the files that its request names. */
export interface VerifiedWithFiles extends VerifiedReceipt, ReceiptWithFiles {
  readonly parsed: Receipt;
}

export type VerifiedEntry =
  | (VerifiedWithFiles & { readonly kind: "ended"; readonly owner: Owner | undefined; readonly isHandedOver: boolean })
  | {
      readonly kind: "open";
      readonly request: Checked<RequestPayload>;
      readonly files: readonly FilePart[];
      readonly owner: Owner | undefined;
    }
  | { readonly kind: "erased"; readonly hash: string };

const isOwner = (value: unknown): boolean => value === undefined || value === "app" || value === "http";
const isText = (value: unknown): boolean => typeof value === "string" && value.length <= RECEIPT_BYTES_MAX;

const WITH_FILES: Form = { receipt: isText, files: Array.isArray };
const ENDED: Form = { ...WITH_FILES, owner: isOwner, isHandedOver: (value) => typeof value === "boolean" };
const OPEN: Form = {
  request: (value) => parseStatement(value, "request") !== undefined,
  files: Array.isArray,
  owner: isOwner,
};
const ERASED: Form = { erased: is32Bytes };

const refusal = (why: string) => new ConclaveError("invalid-file", `the entry is refused, because ${why}`);

function parse<T>(value: unknown, form: Form): T {
  if (!isObject(value)) throw refusal("it is not an object");
  const field = wrongField(value, form);
  if (field === undefined) return value as T;
  throw refusal(Object.hasOwn(form, field) ? `its \`${field}\` is not valid` : "it has an unknown field");
}

/** Returns the files, once the request and they are the expected ones. */
function filesOf(request: Checked<RequestPayload>, given: readonly unknown[], { askers }: EntryTrust): FilePart[] {
  if (!askers.includes(request.agent)) throw refusal(`its asker ${request.agent} is not ${askers.join(" or ")}`);
  const files = readFiles(given.map((file) => partOf("file", Object(file) as object)));
  if (files.length === given.length && isEqual(files.map(namedFile), request.statement.payload.files)) return files;
  throw refusal("its files are not those that the request names");
}

/** Verifies a {@link ReceiptWithFiles}. The caller still has to check that the request is addressed to its user. */
export async function verifyWithFiles(value: unknown, trust: EntryTrust): Promise<VerifiedWithFiles> {
  const { receipt, files } = parse<ReceiptWithFiles>(value, WITH_FILES);
  const parsed = parseReceipt(receipt);
  if (parsed === "newer-format") throw refusal("a later release has written its receipt");
  if ("malformed" in parsed) throw refusal(`its receipt is malformed: ${parsed.malformed}`);
  if (parsed.registryKey !== trust.registryKey) throw refusal("its receipt is from another Registry");
  const verified = await verifyReceipt(parsed, trust.isSigned);
  if (typeof verified === "string") throw refusal(`its receipt does not verify: ${verified}`);
  return { ...verified, parsed, receipt, files: filesOf(verified.request, files, trust) };
}

/** Verifies an {@link ReceiptEntry}. Nobody has signed its `owner`, its `isHandedOver` or an erased key's hash. */
export async function verifyEntry(value: unknown, trust: EntryTrust): Promise<VerifiedEntry> {
  const has = (field: string): boolean => isObject(value) && Object.hasOwn(value, field);
  if (has("erased")) return { kind: "erased", hash: parse<{ erased: string }>(value, ERASED).erased };
  if (!has("request")) {
    const { owner, isHandedOver, ...rest } = parse<Extract<ReceiptEntry, ReceiptWithFiles>>(value, ENDED);
    return { kind: "ended", ...(await verifyWithFiles(rest, trust)), owner, isHandedOver };
  }
  const entry = parse<Extract<ReceiptEntry, { request: unknown }>>(value, OPEN);
  const keys = keysOf(trust.registryKey, trust.rotations);
  const request = await verifyStatement(entry.request, { keys, isSigned: trust.isSigned });
  if (typeof request === "string") throw refusal(`its request does not verify: ${request}`);
  return { kind: "open", request, files: filesOf(request, entry.files, trust), owner: entry.owner };
}
