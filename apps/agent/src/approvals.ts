/** Asks a person or an agent for approval, for the MCP tool and the command. The client's `requestApproval` has the rules. */
import { createHash } from "node:crypto";
import {
  type AgentAddress,
  type Delivery,
  type Endpoint,
  type JsonValue,
  readContent,
  type UserAddress,
} from "@conclave/client";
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
import { historyPage } from "./operations.js";

/** How long a request stays open: a week by default, and at most a year. */
export const EXPIRY_SECONDS = { initial: 604_800, max: 31_536_000 };

/** How many of a conversation's last posts are searched for the request that a decision answers. */
const SEARCHED_POSTS = 100;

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
    expiresAt: endpoint.now() + expiresInMs,
    signal,
  };
  const result = (await submitApproval(endpoint, to, options)) ?? (await awaitResult(endpoint, to, options, waitMs));
  if (result === undefined) return { status: "open", key };
  const { outcome: status, by, device, reason } = result;
  if (device === undefined) return { status, key };
  await acknowledgeDecisions(endpoint, device, key);
  const receipt = savesReceipt && folder ? await saveReceipt(folder, await result.receipt()) : undefined;
  return { status, key, by, reason, receipt };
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

/** A decision also arrives as a message. The store keeps the result under its key, so nobody needs that message. */
async function acknowledgeDecisions(endpoint: Endpoint, device: AgentAddress, key: string): Promise<void> {
  const answered = ({ message }: Delivery) => readContent(message.content).response?.question;
  const responses: Delivery[] = [];
  for await (const delivery of endpoint.inbox()) {
    if (delivery.message.address === device && answered(delivery) !== undefined) responses.push(delivery);
  }
  if (responses.length === 0) return;
  const request = (await historyPage(endpoint, device, SEARCHED_POSTS)).entries.findLast(
    ({ author, content }) => author === endpoint.address && readContent(content).question?.key === key,
  );
  for (const delivery of responses) if (answered(delivery) === request?.hash) await delivery.acknowledge();
}

async function saveReceipt(folder: Folder, receipt: Blob): Promise<string> {
  const hash = createHash("sha256").update(new Uint8Array(await receipt.arrayBuffer()));
  return folder.save({ name: "receipt.jsonl", sha256: hash.digest("hex") }, receipt);
}
