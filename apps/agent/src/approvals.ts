/** Asks a person or an agent for approval, for the MCP tool and the command. The client's `requestApproval` has the rules. */
import { createHash } from "node:crypto";
import type { AgentAddress, Endpoint, JsonValue, UserAddress } from "@conclave/client";
import {
  type ApprovalOptions,
  type ApprovalOutcome,
  type ApprovalResult,
  requestApproval,
  submitApproval,
} from "@conclave/client/app";
import { toParty } from "./addresses.js";
import type { Circle } from "./circle.js";
import { readNamedFiles } from "./files.js";
import type { Folder } from "./folder.js";

/** How long a request stays open: a week by default, and at most a year. */
export const EXPIRY_SECONDS = { initial: 604_800, max: 31_536_000 };

/** What to ask. Only `expiresInMs`, `waitMs` and `savesReceipt` may differ when a call is repeated. */
export interface Asking {
  readonly to: string;
  readonly key: string;
  readonly text: string;
  /** `null` means that there is none. */
  readonly input: JsonValue | undefined;
  /** The names of files in the folder. */
  readonly files: readonly string[];
  /** The first call with a key sets the deadline. */
  readonly expiresInMs: number;
  /** `undefined` waits until the request has ended. */
  readonly waitMs: number | undefined;
  readonly savesReceipt: boolean;
}

/** The state of a request. */
export type ApprovalView = {
  readonly status: ApprovalOutcome | "open";
  readonly key: string;
  readonly by?: AgentAddress | UserAddress | undefined;
  /** The other side's words. */
  readonly reason?: string | undefined;
  /** The path of the saved receipt. */
  readonly receipt?: string | undefined;
};

/** Without a `folder`, no file is read or written. `open` means that the request is stored. */
export async function askForApproval(
  endpoint: Endpoint,
  circle: Circle,
  folder: Folder | undefined,
  { to: named, key, text, input, files, expiresInMs, waitMs, savesReceipt }: Asking,
  signal: AbortSignal,
): Promise<ApprovalView> {
  const to = toParty(named);
  await circle.require(endpoint, [to]);
  const options: ApprovalOptions = {
    key,
    text,
    input: input ?? undefined,
    files: folder && (await readNamedFiles(endpoint, folder, files)),
    expiresAt: Date.now() + expiresInMs,
    signal,
  };
  const result = (await submitApproval(endpoint, to, options)) ?? (await awaitResult(endpoint, to, options, waitMs));
  if (result === undefined) return { status: "open", key };
  const [status, decision] = [result.outcome, result.decisions[0]];
  if (decision === undefined) return { status, key };
  const receipt = savesReceipt && folder ? await saveReceipt(folder, await result.receipt()) : undefined;
  return { status, key, by: decision.by, reason: decision.note, receipt };
}

async function awaitResult(
  endpoint: Endpoint,
  to: AgentAddress | UserAddress,
  options: ApprovalOptions,
  waitMs: number | undefined,
): Promise<ApprovalResult | undefined> {
  const late = new AbortController();
  const timer = waitMs === undefined ? undefined : setTimeout(() => late.abort(), waitMs);
  const signal = AbortSignal.any([late.signal, ...(options.signal ? [options.signal] : [])]);
  try {
    return await requestApproval(endpoint, to, { ...options, signal });
  } catch (error) {
    if (late.signal.aborted && error === late.signal.reason) return undefined;
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

async function saveReceipt(folder: Folder, receipt: Blob): Promise<string> {
  const hash = createHash("sha256").update(new Uint8Array(await receipt.arrayBuffer()));
  return folder.save({ name: "receipt.json", sha256: hash.digest("hex") }, receipt);
}
