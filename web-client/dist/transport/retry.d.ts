import type { End } from "./status.js";
/** The delay after a first failure, before jitter, in milliseconds. */
export declare const FIRST_DELAY_MS = 100;
/** The longest delay, before jitter, in milliseconds. */
export declare const LONGEST_DELAY_MS = 5000;
/**
 * Whether the same request may succeed soon. This is always so if the status did not come from the deployment: a proxy's 404
 * says nothing about the request.
 */
export declare function isRetryable({ code, isFromServer }: End): boolean;
/**
 * Whether the deployment itself has refused the request or its credential. Only this ends a subscription or an endpoint.
 *
 * Some failures, such as INTERNAL, are neither retryable nor a refusal. A call reports them to its caller. Background work has
 * no caller to decide, so it backs off and tries again.
 */
export declare function isRefusal({ code, isFromServer }: End): boolean;
/** Whether the deployment itself has refused the credential. */
export declare function isCredentialRefused({ code, isFromServer }: End): boolean;
/** An endpoint's error code for a call that failed because of the credential; `undefined` for any other call. */
export declare function credentialCodeOf(end: End): "credential-failed" | "unauthenticated" | undefined;
/** Milliseconds to wait after `failures` failures in a row. 20% jitter keeps clients from retrying together. */
export declare function delayAfter(failures: number, longestMs?: number): number;
/** Waits for a rate limit. Only the signal ends the wait early: a page that wakes up has no more room than before. */
export declare function waitOut(delayMs: number, signal: AbortSignal | undefined): Promise<void>;
