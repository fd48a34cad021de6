/**
 * Anybody can make a valid receipt, so a program must also check what it says. `verifyApproval` does both: in a browser or in Node, without
 * a deployment, a store or a network.
 */
import { ConclaveError, type Ed25519Jwk } from "@conclave/client";
import type { ApprovalOutcome, Party } from "@conclave/client/app";
import {
  invalidOptions,
  isArrayBuffer,
  isBlob,
  isBytes,
  isEqual,
  optionCheck,
  type WasmSource,
} from "@conclave/client/extension";
import type { VerifiedApproval } from "./approval.js";
import { checkReceipt, type ReceiptReport } from "./report.js";

/**
 * What a receipt must say. Anybody can ask anybody for an approval, so `asker` and `to` are required. Give every other field
 * that you know, above all `need` and `key`. A field that you leave out is not compared. One that is `undefined` must have the default
 * of `requestApproval`, so a value that your code has lost matches no key or text.
 */
export interface ExpectedApproval {
  readonly asker: Party;
  /** Exactly these addressees, in any order. */
  readonly to: Party | readonly Party[];
  readonly need?: number | undefined;
  readonly key?: string;
  readonly text?: string;
  /** The input that you are about to act on. After an edit, it must have the new values. What is not JSON, such as a `Date`, matches nothing. */
  readonly input?: unknown;
  /** Exactly the files that the request names, in any order. Only their contents are compared. */
  readonly files?: readonly Blob[] | undefined;
  /** The outcome, or a list of those that you accept. The default is `approved`. */
  readonly outcome?: ApprovalOutcome | readonly ApprovalOutcome[] | undefined;
}

/** How to verify a receipt. */
export interface VerifyApprovalOptions {
  /**
   * The Registry's key, as a JWK, a thumbprint URI or a fingerprint. Get it from a source that you trust, not with the receipt:
   * anybody can run a server and register any user there.
   */
  readonly registryKey: Ed25519Jwk | string;
  /** What the receipt must say. */
  readonly expect: ExpectedApproval;
  /** Ends the verification, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Where the wasm module is, as for `Endpoint.open`. In Node it is read from beside this script. */
  readonly wasm?: WasmSource | undefined;
}

const checkOptions = /* @__PURE__ */ optionCheck<VerifyApprovalOptions>({
  registryKey: true,
  expect: true,
  signal: true,
  wasm: true,
});

const checkExpected = /* @__PURE__ */ optionCheck<ExpectedApproval>(
  { asker: true, to: true, need: true, key: true, text: true, input: true, files: true, outcome: true },
  (message) => invalidOptions(`in \`expect\`, ${message}`),
);

/** Returns the names of the fields that are not as expected. */
function differences(approval: VerifiedApproval, report: ReceiptReport, expect: ExpectedApproval): string[] {
  const { asker, to, need = 1, key, text, input = null, outcome = "approved" } = expect;
  const isAsExpected: Record<keyof ExpectedApproval, boolean> = {
    asker: asker === approval.asker,
    to: isEqual([...new Set([to].flat())].sort(), approval.to),
    need: need === approval.need,
    key: key === approval.key,
    text: text === approval.text,
    input: isEqual(approval.input, input),
    files: report.verdict !== "wrong-file" && report.files.every(({ status }) => status === "matches"),
    outcome: [outcome].flat().includes(approval.outcome),
  };
  return Object.entries(isAsExpected)
    .filter(([name, holds]) => !holds && (name in expect || name === "outcome"))
    .map(([name]) => `\`${name}\``);
}

/**
 * Verifies a receipt, compares it with what you expect, and returns its facts. To read a receipt without expecting anything, use
 * `checkFile`.
 *
 * An approval with an edit fails, unless `expect.outcome` includes `edited`. A warning does not make the call fail, so read the
 * result's `warnings`. Examples are hidden text, a missing date, and a device that was retired before the receipt got its date.
 *
 * @example
 * ```ts
 * const expect = { asker: "agent:shop", to: ["user:ann", "user:ben"], need: 2, key: orderId, input: { euros: 400 } } as const;
 * const { decisions } = await verifyApproval(receipt, { registryKey, expect }); // throws unless both have approved
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} `invalid-file`, `unexpected-receipt`, `invalid-options`, or `module-unavailable`. Also the signal's
 * reason, or the error of a file that cannot be read.
 */
export async function verifyApproval(
  receipt: Blob | string | ArrayBuffer | Uint8Array,
  options: VerifyApprovalOptions,
): Promise<VerifiedApproval> {
  checkOptions(options);
  const { registryKey: key, expect, signal, wasm } = options ?? {};
  if (key === undefined)
    throw invalidOptions("`registryKey` is missing: without it, anybody could have made the receipt");
  if (expect === undefined)
    throw invalidOptions("`expect` is missing: without it, anybody's receipt for anything would pass");
  checkExpected(expect);
  // Here a field counts even if it is `undefined`, so its name must be right too.
  checkExpected(Object.fromEntries(Object.keys(expect).map((name) => [name, true])));
  if (expect.asker === undefined || expect.to === undefined)
    throw invalidOptions("`expect` needs `asker` and `to`: without them, anybody's approval would pass");
  const { files = [] } = expect;
  if (!Array.isArray(files) || !files.every(isBlob)) throw invalidOptions("`expect.files` is not an array of blobs");
  if (!isBlob(receipt) && !isBytes(receipt) && !isArrayBuffer(receipt) && typeof receipt !== "string")
    throw invalidOptions("the receipt is not a Blob, a text or bytes");
  const file = isBlob(receipt) ? receipt : new Blob([receipt as BlobPart]);
  const report = await checkReceipt(file, { key, files, wasm, ...(signal && { signal }) });
  const { approval, headline, technical } = report;
  if (approval === undefined) throw new ConclaveError("invalid-file", `${headline} (${technical})`);
  const different = differences(approval, report, expect).join(", ");
  if (different === "") return approval;
  const message = `the receipt is valid and its outcome is ${approval.outcome}, but it differs from \`expect\` in ${different}`;
  throw new ConclaveError("unexpected-receipt", message);
}
