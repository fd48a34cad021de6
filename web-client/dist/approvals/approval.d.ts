import type { Endpoint } from "../endpoint.js";
import type { DownloadOptions } from "../files/files.js";
import type { AgentAddress, JsonValue } from "../types.js";
import type { ApprovalState, RequestView } from "./requests.js";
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
  /** The asker's name for the request. */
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
   * @throws {@link client!SendError SendError} `idempotency-conflict` if this device has rejected the request.
   */
  approve(): Promise<void>;
  /** Like `approve`, with a reason for the asker. */
  reject(reason?: string): Promise<void>;
  /**
   * Returns the file that `verifyApproval` checks. After a decision on this device, it waits up to 30 seconds for `hasReceipt`.
   *
   * @throws {@link client!HistoryError HistoryError} `not-found`. It is retryable if the asker has not finished yet.
   */
  receipt(): Promise<Blob>;
}
/** Waits until the request's view passes a test, or until the signal aborts. Returns its view at that time. */
export type Await = (isReady: (view: RequestView) => boolean, signal: AbortSignal) => Promise<RequestView | undefined>;
export declare function approvalOf(
  endpoint: Endpoint,
  { request, state }: RequestView,
  isKnown: boolean,
  wait: Await,
): Approval;
