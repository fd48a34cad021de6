/**
 * A receipt arrives as a file from anybody, and the rules that verify it do no I/O. This module reads the file, compares its Registry key
 * with the expected one, and runs those rules with the wasm module's signature check.
 */
import { abortable, loadSignatureCheck, restore } from "@conclave/client/extension";
import { fingerprintOf, type VerifyOptions } from "@conclave/client/verify";
import {
  parseReceipt,
  RECEIPT_BYTES_MAX,
  type ReceiptProblem,
  type VerifiedReceipt,
  verifyReceipt,
} from "../statements/rules/receipt.js";

/** The first fault of a receipt. */
export interface Refusal {
  readonly problem: ReceiptProblem | "malformed" | "newer-format" | "other-registry";
  /** For `malformed`, what is wrong. It never quotes the file. */
  readonly reason?: string;
}

/** The result of {@link readReceipt}. `fingerprint` is that of the key which the file names, if the file is well formed. */
export type Reading = ({ readonly receipt: VerifiedReceipt } | Refusal) & { readonly fingerprint?: string };

/** Returns the text without the blanks around it; `undefined` if it is too large or no Unicode. */
async function textOf(file: Blob): Promise<string | undefined> {
  if (file.size > RECEIPT_BYTES_MAX) return undefined;
  const bytes = await new Response((await restore(file)).read()).arrayBuffer();
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes).replace(/\n$/, "");
  } catch {
    // Expected: the decoder's TypeError.
    return undefined;
  }
}

/**
 * Without the `expected` fingerprint, the key in the file is used, and anybody could have made the file.
 *
 * @throws the signal's reason, or an error if the file cannot be read or the module cannot be loaded. An invalid file does not throw.
 */
export async function readReceipt(
  file: Blob,
  expected: string | undefined,
  { signal, wasm }: Pick<VerifyOptions, "signal" | "wasm">,
): Promise<Reading> {
  const text = await textOf(file);
  const parsed = text === undefined ? { malformed: "it is too large, or it is not UTF-8" } : parseReceipt(text);
  if (parsed === "newer-format") return { problem: parsed };
  if ("malformed" in parsed) return { problem: "malformed", reason: parsed.malformed };
  const fingerprint = await fingerprintOf({ crv: "Ed25519", kty: "OKP", x: parsed.registryKey });
  if ((expected ?? fingerprint) !== fingerprint) return { problem: "other-registry", fingerprint };
  const isSigned = await abortable(loadSignatureCheck(wasm), signal);
  const receipt = await verifyReceipt(parsed, isSigned);
  return typeof receipt === "string" ? { problem: receipt, fingerprint } : { receipt, fingerprint };
}
