/**
 * Resolves when the endpoint has been idle for `quietMs`. `look` gives the milliseconds since the last envelope, or `undefined`
 * while the endpoint is busy. Rejects with the signal's reason, or with the error of `look`.
 */
export declare function untilSettled(
  look: (withStrangers: boolean) => Promise<number | undefined>,
  quietMs: number,
  signal: AbortSignal | undefined,
): Promise<void>;
