/** One request as a person's app shows it, with its functions. */
import { type DownloadOptions, type Endpoint } from "../../endpoint/index.js";
import { markHidden } from "../../rules/content/hidden.js";
import type { FilePart } from "../../rules/content/read.js";
import { ConclaveError } from "../../rules/errors.js";
import { makeReceipt } from "../receipt/make.js";
import type { AgentAddress, JsonValue } from "../../rules/types.js";
import { decisionContent, readDecision, type Verdict } from "../../rules/approvals/format.js";
import type { ApprovalState, RequestView } from "../../rules/approvals/requests.js";
import { usersOf } from "./result.js";
import { storeOnce } from "./store_once.js";

/** How long `receipt` waits for the asker. One that sleeps has to wake first. */
const RECEIPT_WAIT_MS = 30_000;

/** A file of a request. */
export interface ApprovalFile {
  /** The asker's word. Save the file under `safeFileName(name)`. */
  readonly name: string;
  /** The media type, by the asker's word. */
  readonly type: string;
  /** In bytes. */
  readonly size: number;
  /** Downloads and checks the file, like `Endpoint.download`. */
  blob(options?: DownloadOptions): Promise<Blob>;
}

/**
 * A request for approval. **Show `asker`, `text`, `input` and the files' names:** the receipt says that the person approved all of them.
 * Their hidden characters are already marked. The functions need no `this`, and also work on an older snapshot.
 */
export interface Approval extends ApprovalState {
  /** The request's `hash`. It differs from device to device. */
  readonly id: string;
  readonly asker: AgentAddress;
  /** `false` if the asker is neither in the option `from` nor known to this device. Anybody who can register can ask. */
  readonly isKnown: boolean;
  /** The asker's name for the request. You need not show it. */
  readonly key: string;
  readonly text: string;
  readonly input: JsonValue | undefined;
  readonly files: readonly ApprovalFile[];
  /** When the request was sent to this device: milliseconds since the epoch, by the asker's word. */
  readonly at: number;
  /** Milliseconds since the epoch. */
  readonly expiresAt: number;
  /**
   * Resolves when the decision is stored, also offline. `status` shows later whether it has counted. Safe to repeat.
   *
   * @throws {@link client!ConclaveError ConclaveError} `idempotency-conflict` if this device has rejected the request.
   */
  approve(): Promise<void>;
  /** Like `approve`, with a reason for the asker. */
  reject(reason?: string): Promise<void>;
  /**
   * Returns the file that `verifyApproval` checks. After a decision on this device, it waits up to 30 seconds for `hasReceipt`.
   *
   * @throws {@link client!ConclaveError ConclaveError} `not-found`. It is retryable if the asker has not finished yet.
   */
  receipt(): Promise<Blob>;
}

/** Waits until the request's view passes a test, or until the signal aborts. Returns its view at that time. */
export type Await = (isReady: (view: RequestView) => boolean, signal: AbortSignal) => Promise<RequestView | undefined>;

export function approvalOf(
  endpoint: Endpoint,
  { request, state }: RequestView,
  isKnown: boolean,
  wait: Await,
): Approval {
  const { hash: id, author: asker, at, expiresAt } = request;
  const fileOf = (file: FilePart): ApprovalFile => ({
    name: markHidden(file.name),
    type: file.type,
    size: file.size,
    blob: (options) => endpoint.download(file, options),
  });
  const decide = async (outcome: Verdict, reason: string | undefined): Promise<void> => {
    const content = decisionContent({ request: id, outcome, reason, at: endpoint.now() });
    // The request's hash is the key, so a device decides once, whatever its tabs do.
    const recorded = await storeOnce(endpoint, asker, id, content, new AbortController().signal);
    if (readDecision(recorded.content)?.outcome !== outcome)
      throw new ConclaveError(
        "idempotency-conflict",
        "this device has already responded to the request in another way",
      );
  };
  return {
    id,
    asker,
    isKnown,
    key: markHidden(request.key),
    text: markHidden(request.text),
    input: request.input === undefined ? undefined : marked(request.input),
    files: request.files.map(fileOf),
    at,
    expiresAt,
    ...state,
    approve: () => decide("approved", undefined),
    // As a click handler, it gets an event.
    reject: (reason) => decide("rejected", typeof reason === "string" && reason !== "" ? reason : undefined),
    receipt: () => receiptOf(endpoint, asker, id, wait),
  };
}

/** Marks the hidden characters in every string and key. */
function marked(value: JsonValue): JsonValue {
  if (typeof value === "string") return markHidden(value);
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(marked);
  const members = new Map<string, JsonValue>();
  for (const [index, [key, member]] of Object.entries(value).entries()) {
    let shown = markHidden(key);
    // Two keys can get the same marks. Neither value may disappear.
    while (members.has(shown)) shown += ` ⟨${index + 1}⟩`;
    members.set(shown, marked(member));
  }
  return Object.fromEntries(members);
}

async function receiptOf(endpoint: Endpoint, asker: AgentAddress, id: string, wait: Await): Promise<Blob> {
  const isLost = ({ state }: RequestView): boolean => state.isTooLate || state.status === "unknown";
  const hasDecided = (await endpoint.findSent(asker, id)) !== undefined;
  const view = hasDecided
    ? await wait((view) => view.state.hasReceipt || isLost(view), AbortSignal.timeout(RECEIPT_WAIT_MS))
    : undefined;
  if (view === undefined || isLost(view))
    throw new ConclaveError(
      "not-found",
      "only the asker and the device whose decision has counted can make the receipt",
    );
  const { request, decision, outcome, state } = view;
  if (!state.hasReceipt || decision === undefined)
    throw new ConclaveError("not-found", `${asker} has not confirmed the decision yet`, { retryable: true });
  return makeReceipt(endpoint, {
    conversation: asker,
    request,
    decision,
    outcome,
    users: await usersOf(endpoint, asker),
  });
}
