/**
 * Every error of this package is a {@link ConclaveError}. Its `code` gives the reason. Codes are stable; messages are for people and may change.
 *
 * After an error has ended an endpoint, every new call on it rejects with that error's code and message.
 *
 * One exception: an operation cancelled by its `AbortSignal` rejects with the signal's reason, as `fetch` does.
 */
import type { ErrorCode, PublishErrorReason } from "./error_codes.js";

export type { ErrorCode, PublishErrorReason };

/** Options for creating a {@link ConclaveError}. */
export interface ConclaveErrorOptions {
  /** Whether the same call can succeed later without any change to its arguments. */
  readonly retryable?: boolean;
  /** The underlying error. */
  readonly cause?: unknown;
}

/** An error of this package. Check its `code`. */
export class ConclaveError extends Error {
  override readonly name: string = "ConclaveError";
  /** The reason, as a stable code for programs to check. */
  readonly code: ErrorCode;
  /** Whether the same call can succeed later without any change to its arguments. */
  readonly retryable: boolean;

  constructor(code: ErrorCode, message: string, options: ConclaveErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.retryable = options.retryable ?? false;
  }
}

/** `Backend.publish` failed. */
export class PublishError extends ConclaveError {
  override readonly name = "PublishError";
  /**
   * True if the publish certainly stored nothing. If false, it may have stored everything. Publish the same envelopes
   * again or call `Backend.settle` to find out, before you publish a different envelope for the same message.
   */
  readonly isRefused: boolean;
  /** Why the publish was rejected, if the deployment gave a reason. */
  readonly reason: PublishErrorReason | undefined;
  /** The index of the rejected envelope; `undefined` if the request as a whole was rejected. */
  readonly index: number | undefined;

  constructor(
    code: ErrorCode,
    message: string,
    options: ConclaveErrorOptions & {
      readonly isRefused: boolean;
      readonly reason?: PublishErrorReason | undefined;
      readonly index?: number | undefined;
    },
  ) {
    super(code, message, options);
    this.isRefused = options.isRefused;
    this.reason = options.reason;
    this.index = options.index;
  }
}

/** The error for an argument or option that is unknown, missing or malformed. */
export const invalidOptions = (message: string): ConclaveError => new ConclaveError("invalid-options", message);

/** The error for a browser whose quota is used up. Chromium's own has no message. */
export const storageFull = (cause?: unknown): ConclaveError =>
  new ConclaveError("quota-exceeded", "the browser's storage for this site is full", { cause, retryable: true });

/** Whether `thrown` is a {@link ConclaveError} with one of these codes. */
export function hasCode(thrown: unknown, ...codes: readonly ErrorCode[]): thrown is ConclaveError {
  return thrown instanceof ConclaveError && codes.includes(thrown.code);
}
