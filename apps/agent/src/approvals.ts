/** The asker's side of approvals, for the MCP tools and the commands. The client has the rules. */
import type { Endpoint, JsonValue } from "@conclave/client";
import {
  type ApprovalDecision,
  type ApprovalOptions,
  type ApprovalTerms,
  type AskedApproval,
  findApproval,
  listApprovals,
  type ListApprovalsOptions,
  requestApproval,
  submitApproval,
  withdrawApproval,
} from "@conclave/approvals";
import { toParty } from "./addresses.js";
import type { Allowlist } from "./allowlist.js";
import { AgentError } from "./errors.js";
import { readNamedFiles } from "./files.js";
import type { Folder } from "./folder.js";

/** How long a request stays open: a week by default, and at most a year. */
export const EXPIRY_SECONDS = { initial: 604_800, max: 31_536_000 };

export const STATUSES = ["open", "approved", "edited", "rejected", "withdrawn", "expired"] as const;

/** A model may read only the result, and the request's text still has the old values. */
const EDITED = "NOT approved as asked. Only the changed `input` of this result is approved.";

/** What to ask. Only `expiresInMs` and `waitMs` may differ when a call is repeated. */
export interface Asking extends Pick<ApprovalOptions, "key" | "text" | "need" | "editable"> {
  readonly to: readonly string[];
  readonly causedBy?: string | undefined;
  /** `null` means that there is none. */
  readonly input: JsonValue | undefined;
  /** The names of files in the folder. */
  readonly files: readonly string[];
  /** The first call with a key sets the deadline. */
  readonly expiresInMs: number;
  /** `undefined` waits until the request has ended. */
  readonly waitMs: number | undefined;
}

const isoTime = (ms: number): string => new Date(ms).toISOString();

/** What was asked, as both sides print it. */
export function termsView({ id, key, to, need, text, input, askedAt, expiresAt }: ApprovalTerms) {
  return { id, key, to, need, text, input, askedAt: isoTime(askedAt), expiresAt: isoTime(expiresAt) };
}

const decisionView = ({ by, verdict, edit, note }: ApprovalDecision) => ({ by, verdict, edit, note });

/** An approval as plain JSON. With `receipts`, one that has ended saves its receipt there. */
export async function askedView({ status, addressees, decisions, result, ...terms }: AskedApproval, receipts?: Folder) {
  return {
    status,
    warning: status === "edited" ? EDITED : undefined,
    ...termsView(result ?? terms),
    addressees,
    decisions: decisions.map(decisionView),
    note: result?.note,
    decidedAt: result && isoTime(result.decidedAt),
    wasStored: result?.wasStored,
    receipt: result && (await receipts?.saveBlob("receipt.json", await result.receipt())),
  };
}

export type AskedView = Awaited<ReturnType<typeof askedView>>;

/** `findApproval` calls every result stored, also one that this command has waited for. */
const withWasStored = (asked: AskedApproval, wasStored: boolean): AskedApproval => ({
  ...asked,
  result: asked.result && { ...asked.result, wasStored },
});

/** Without a `folder`, no file is read. The status `open` means that the request is stored. */
export async function askForApproval(
  endpoint: Endpoint,
  allowlist: Allowlist,
  folder: Folder | undefined,
  { to: named, causedBy, input, files, expiresInMs, waitMs, ...terms }: Asking,
  signal: AbortSignal,
): Promise<AskedApproval> {
  const to = named.map(toParty);
  await allowlist.require(endpoint, to);
  const options: ApprovalOptions = {
    ...terms,
    ...(causedBy !== undefined && { causedBy: toParty(causedBy) }),
    input: input ?? undefined,
    files: folder && (await readNamedFiles(endpoint, folder, files)),
    expiresAt: Date.now() + expiresInMs,
  };
  const stored = await submitApproval(endpoint, to, { ...options, signal });
  if (stored === undefined)
    await within(waitMs, signal, (signal) => requestApproval(endpoint, to, { ...options, signal }));
  return withWasStored(await findAsked(endpoint, allowlist, terms.key), stored?.wasStored ?? false);
}

/** @throws {@link AgentError} `not-found`, or `not-accepted` if an addressee is outside the allowlist. */
export async function findAsked(endpoint: Endpoint, allowlist: Allowlist, key: string): Promise<AskedApproval> {
  const asked = await findApproval(endpoint, key);
  if (asked === undefined)
    throw new AgentError("not-found", `this agent has asked for no approval under the key ${key}`);
  await allowlist.require(endpoint, asked.to);
  return asked;
}

/** An outcome that was stored first stands. */
export async function withdrawAsked(
  endpoint: Endpoint,
  allowlist: Allowlist,
  key: string,
  note: string | undefined,
): Promise<AskedApproval> {
  await findAsked(endpoint, allowlist, key);
  const { wasStored } = await withdrawApproval(endpoint, key, { note });
  return withWasStored(await findAsked(endpoint, allowlist, key), wasStored);
}

export type ListFilter = Omit<ListApprovalsOptions, "to"> & { readonly to?: string | undefined };

/** Leaves out an approval that has an addressee outside the allowlist, because it may have that addressee's words. */
export async function* listAsked(
  endpoint: Endpoint,
  allowlist: Allowlist,
  { to, ...filter }: ListFilter,
): AsyncGenerator<AskedApproval> {
  const options = { ...filter, ...(to !== undefined && { to: toParty(to) }) };
  for await (const asked of listApprovals(endpoint, options)) if (await allowlist.has(endpoint, asked.to)) yield asked;
}

/** Resolves with `undefined` if `work` is stopped because `waitMs` have passed. Without `waitMs`, there is no limit. */
export async function within<T>(
  waitMs: number | undefined,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T | undefined> {
  const late = new AbortController();
  const timer = waitMs === undefined ? undefined : setTimeout(() => late.abort(), waitMs);
  try {
    return await work(AbortSignal.any([late.signal, signal]));
  } catch (error) {
    if (late.signal.aborted && error === late.signal.reason) return undefined;
    throw error;
  } finally {
    clearTimeout(timer);
  }
}
