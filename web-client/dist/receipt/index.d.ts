import type { Ed25519Jwk, OpenOptions } from "../types.js";
import type { VerifiedApproval } from "./approval.js";
export { ConclaveError, VerifyError } from "../errors.js";
export type { VerifiedApproval } from "./approval.js";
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
  readonly wasm?: OpenOptions["wasm"];
}
/**
 * Verifies a receipt, and returns who decided what for whom. It resolves for a rejection too, and for any asker and any user, so
 * compare the result with what you expect.
 *
 * @example
 * ```ts
 * const { decision, asker, by, key, filesMatch } = await verifyApproval(receipt, { registryKey, files: [quote] });
 * const isApproved = decision === "approved" && asker === "agent:shop" && by === "user:dana" && key === orderId && filesMatch;
 * ```
 *
 * @throws {@link VerifyError} `invalid-receipt`, `disputed-receipt` or `invalid-options`. Also the signal's reason, an `OpenError` if
 * the module cannot be loaded, or the error of a file that cannot be read.
 */
export declare function verifyApproval(
  receipt: Blob | string | ArrayBuffer | Uint8Array,
  options: VerifyApprovalOptions,
): Promise<VerifiedApproval>;
