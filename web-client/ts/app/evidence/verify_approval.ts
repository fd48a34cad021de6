/**
 * Verifies the receipt of an approval: in a browser or in Node, without a deployment, a store or a network.
 */
import type { WasmSource } from "../../endpoint/verify.js";
import { ConclaveError } from "../../rules/errors.js";
import type { Ed25519Jwk } from "../../rules/types.js";
import { isArrayBuffer, isBlob, isBytes } from "../../rules/util/kinds.js";
import { optionCheck } from "../../rules/util/options.js";
import type { VerifiedApproval } from "../receipt/approval.js";
import { checkReceipt } from "../receipt/report.js";

/** How to verify a receipt. */
export interface VerifyApprovalOptions {
  /**
   * The Registry's key, as a JWK, a thumbprint URI or a fingerprint. Get it from a source that you trust, not with the receipt:
   * anybody can run a server and register any user there.
   */
  readonly registryKey: Ed25519Jwk | string;
  /** The files to compare with those that the request names. */
  readonly files?: readonly Blob[] | undefined;
  /** Ends the verification, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Where the wasm module is, as for `Endpoint.open`. In Node it is read from beside this script. */
  readonly wasm?: WasmSource | undefined;
}

const invalid = (message: string): ConclaveError => new ConclaveError("invalid-options", message);

const checkOptions = /* @__PURE__ */ optionCheck<VerifyApprovalOptions>(
  { registryKey: true, files: true, signal: true, wasm: true },
  invalid,
);

/**
 * Verifies a receipt, and returns who decided what for whom. It resolves for a rejection too, and for any asker and any user, so
 * compare the result with what you expect.
 *
 * @example
 * ```ts
 * const { decision, asker, by, key, text, filesMatch, confirmed } = await verifyApproval(receipt, { registryKey, files: [quote] });
 * const isOurs = asker === "agent:shop" && by === "user:dana" && key === orderId && text === question;
 * const isApproved = isOurs && decision === "approved" && filesMatch && confirmed;
 * ```
 *
 * @throws {@link ConclaveError} `invalid-file`, `disputed-receipt` or `invalid-options`. Also the signal's reason, `module-unavailable` if
 * the module cannot be loaded, or the error of a file that cannot be read.
 */
export async function verifyApproval(
  receipt: Blob | string | ArrayBuffer | Uint8Array,
  options: VerifyApprovalOptions,
): Promise<VerifiedApproval> {
  checkOptions(options);
  const { registryKey: key, files = [], ...verifying } = options;
  if (key === undefined) throw invalid("`registryKey` is missing: without it, anybody could have made the receipt");
  if (!Array.isArray(files) || !files.every(isBlob)) throw invalid("`files` is not an array of blobs");
  if (!isBlob(receipt) && !isBytes(receipt) && !isArrayBuffer(receipt) && typeof receipt !== "string")
    throw invalid("the receipt is not a Blob, a text or bytes");
  const file = isBlob(receipt) ? receipt : new Blob([receipt as BlobPart]);
  const { approval, isDisputed, headline, technical, findings } = await checkReceipt(file, {
    key,
    files,
    ...verifying,
  });
  if (approval === undefined) throw new ConclaveError("invalid-file", `${headline}. ${technical}`);
  if (isDisputed) {
    const { question, answer } = findings.find(({ topic }) => topic === "outcome") ?? {};
    throw new ConclaveError("disputed-receipt", `${question} ${answer}.`);
  }
  return approval;
}
