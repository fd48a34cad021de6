import type { Endpoint } from "../endpoint.js";
import type { AgentAddress, UserAddress } from "../types.js";
import { type ApprovalResult } from "./result.js";
/** What to approve. */
export interface ApprovalOptions {
  /** Names the request for ever, together with the addressee: 1 to 128 characters, such as the id of an order or of a tool call. */
  readonly key: string;
  /** What the person is asked. */
  readonly text: string;
  /** The JSON data that is approved, such as the arguments of a tool. With the text, it may have about 32 KB. */
  readonly input?: unknown;
  /** Files of up to 25 MiB each. A `File` gives its name. */
  readonly files?: readonly Blob[] | undefined;
  /**
   * Nothing is approved after this time: a `Date`, or milliseconds since the epoch. The default is in seven days. The first call with
   * a key sets it, and later calls do not change it.
   */
  readonly expiresAt?: number | Date | undefined;
  /** Stops waiting. A request that is already stored stays open. */
  readonly signal?: AbortSignal | undefined;
}
/**
 * Asks a user, on every device, or an agent for approval. Resolves when one of them has decided, or when the request has expired.
 *
 * After a restart, call it again with the same key: it resumes, or resolves with the stored result.
 *
 * @example
 * ```ts
 * const { outcome } = await requestApproval(shop, "user:dana@example.org", { key: "order-7", text: "Buy 3 chairs?" });
 * ```
 *
 * @throws {@link client!SendError SendError} `idempotency-conflict` if the key was used with another text, input or file. Also the
 * errors of `attach` and `isRegistered`, the final ones of `send` and `listDevices`, a `HistoryError` if the endpoint closes, or the signal's reason.
 */
export declare function requestApproval(
  endpoint: Endpoint,
  to: AgentAddress | UserAddress,
  options: ApprovalOptions,
): Promise<ApprovalResult>;
/**
 * Like {@link requestApproval}, but does not wait for a decision. Resolves with `undefined` if the request is open. It is then stored,
 * and the endpoint follows it until it closes. After a restart, call either function again.
 *
 * @throws the errors of {@link requestApproval}.
 */
export declare function submitApproval(
  endpoint: Endpoint,
  to: AgentAddress | UserAddress,
  options: ApprovalOptions,
): Promise<ApprovalResult | undefined>;
/**
 * Returns the stored result of a request, for example to make its receipt again. `undefined` if there is none yet. It sends nothing.
 *
 * @throws {@link client!SendError SendError} for an invalid address or key, or a `HistoryError` if the endpoint is closed.
 */
export declare function findApproval(
  endpoint: Endpoint,
  to: AgentAddress | UserAddress,
  key: string,
): Promise<ApprovalResult | undefined>;
