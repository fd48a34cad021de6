/**
 * Verifies the receipt of an approval: in a browser or in Node, without a deployment, a store or a network.
 *
 * @module receipt
 */
import { VerifyError } from "../errors.js";
import { isArrayBuffer, isBlob, isBytes } from "../util/kinds.js";
import { optionCheck } from "../util/options.js";
import { checkReceipt } from "./report.js";
export { ConclaveError, VerifyError } from "../errors.js";
const invalid = (message) => new VerifyError("invalid-options", message);
const checkOptions = /* @__PURE__ */ optionCheck({ registryKey: true, files: true, signal: true, wasm: true }, invalid);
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
export async function verifyApproval(receipt, options) {
  checkOptions(options);
  const { registryKey: key, files = [], ...verifying } = options;
  if (key === undefined) throw invalid("`registryKey` is missing: without it, anybody could have made the receipt");
  if (!Array.isArray(files) || !files.every(isBlob)) throw invalid("`files` is not an array of blobs");
  if (!isBlob(receipt) && !isBytes(receipt) && !isArrayBuffer(receipt) && typeof receipt !== "string")
    throw invalid("the receipt is not a Blob, a text or bytes");
  const file = isBlob(receipt) ? receipt : new Blob([receipt]);
  const { approval, isDisputed, headline, technical, findings } = await checkReceipt(file, {
    key,
    files,
    ...verifying,
  });
  if (approval === undefined) throw new VerifyError("invalid-receipt", `${headline}. ${technical}`);
  if (isDisputed) {
    const { question, answer } = findings.find(({ topic }) => topic === "outcome") ?? {};
    throw new VerifyError("disputed-receipt", `${question} ${answer}.`);
  }
  return approval;
}
