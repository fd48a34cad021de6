/**
 * Every error thrown by this package is a {@link ConclaveError}, whose `code` identifies the cause. Codes are stable,
 * whereas messages are meant for people and may change.
 *
 * Once an error has stopped an endpoint, every later call on it rejects with that error's code and message.
 *
 * The one exception is an operation cancelled through its `AbortSignal`, which rejects with the signal's reason, as
 * `fetch` does.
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

/** The error type thrown by this package. Check its `code` to identify the cause. */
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

/** The error thrown when `Backend.publish` fails. */
export class PublishError extends ConclaveError {
  override readonly name = "PublishError";
  /**
   * Whether the publish is known to have stored nothing. If `false`, it may have stored everything: find out by
   * publishing the same envelopes again or calling `Backend.settle` before you publish a different envelope for the
   * same message.
   */
  readonly isRejected: boolean;
  /** Why the publish was rejected, if the deployment gave a reason. */
  readonly reason: PublishErrorReason | undefined;
  /** The index of the rejected envelope; `undefined` if the request as a whole was rejected. */
  readonly index: number | undefined;

  constructor(
    code: ErrorCode,
    message: string,
    options: ConclaveErrorOptions & {
      readonly isRejected: boolean;
      readonly reason?: PublishErrorReason | undefined;
      readonly index?: number | undefined;
    },
  ) {
    super(code, message, options);
    this.isRejected = options.isRejected;
    this.reason = options.reason;
    this.index = options.index;
  }
}

/** Creates the error for an argument or option that is unknown, missing or malformed. */
export const invalidOptionsError = (message: string): ConclaveError => new ConclaveError("invalid-options", message);

/**
 * Creates the error for an exhausted browser storage quota. It supplies a message because Chromium's own error has
 * none.
 */
export const storageFullError = (cause?: unknown): ConclaveError =>
  new ConclaveError("quota-exceeded", "the browser's storage for this site is full", { cause, retryable: true });

/** Creates the error for a device whose user has signed out, or whose login has ended. */
export const signedOutError = (options?: ConclaveErrorOptions): ConclaveError =>
  new ConclaveError("unauthenticated", "this device's user is signed out: sign in again as the same user", options);

/** Creates the error for something that is missing now, and that a later attempt may get. */
export const unavailableError = (message: string, cause?: unknown): ConclaveError =>
  new ConclaveError("unavailable", message, { retryable: true, cause });

/** Returns whether `thrown` is a {@link ConclaveError} with one of the given codes. */
export function hasCode(thrown: unknown, ...codes: readonly ErrorCode[]): thrown is ConclaveError {
  return thrown instanceof ConclaveError && codes.includes(thrown.code);
}
