/**
 * Waits for `promise`, or rejects with the signal's reason as soon as it aborts. The promise is not cancelled; its
 * result is then ignored.
 */
export declare function abortable<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T>;
/** Resolves with the signal's reason when it aborts. */
export declare function whenAborted(signal: AbortSignal): Promise<unknown>;
/** A controller that also aborts with any of `signals`. Abort it when its work is over, to remove its listeners from them. */
export declare function following(...signals: readonly (AbortSignal | undefined)[]): AbortController;
