/**
 * Every error of this package is a {@link ConclaveError}. Its class identifies the operation that failed, and its
 * `code` gives the reason. Codes are stable; messages are for people and may change.
 *
 * After an error has ended an endpoint, every new call on it rejects with that error's class, code and message.
 *
 * One exception: an operation cancelled by its `AbortSignal` rejects with the signal's reason, as `fetch` does.
 */
import type {
  AcknowledgeErrorCode,
  BackendErrorCode,
  ErrorCode,
  FileErrorCode,
  HistoryErrorCode,
  ListenErrorCode,
  MoveErrorCode,
  OpenErrorCode,
  PublishErrorReason,
  PushErrorCode,
  SendErrorCode,
  StoreErrorCode,
  UserErrorCode,
  VerifyErrorCode,
} from "./error_codes.js";

export type * from "./error_codes.js";

/** Options for creating a {@link ConclaveError}. */
export interface ConclaveErrorOptions {
  /** Whether the same call can succeed later without any change to its arguments. */
  readonly retryable?: boolean;
  /** The underlying error. */
  readonly cause?: unknown;
}

/** The base class of every error of this package. */
export class ConclaveError<Code extends ErrorCode = ErrorCode> extends Error {
  override readonly name: string = "ConclaveError";
  /** The reason, as a stable code for programs to check. */
  readonly code: Code;
  /** Whether the same call can succeed later without any change to its arguments. */
  readonly retryable: boolean;

  constructor(code: Code, message: string, options: ConclaveErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.retryable = options.retryable ?? false;
  }
}

/** `Endpoint.send` failed. */
export class SendError extends ConclaveError<SendErrorCode> {
  override readonly name = "SendError";
}

/** Iterating `Endpoint.messages()` failed. */
export class ListenError extends ConclaveError<ListenErrorCode> {
  override readonly name = "ListenError";
}

/** `Delivery.acknowledge` failed. */
export class AcknowledgeError extends ConclaveError<AcknowledgeErrorCode> {
  override readonly name = "AcknowledgeError";
}

/** `Endpoint.open` failed for a reason other than the store. */
export class OpenError extends ConclaveError<OpenErrorCode> {
  override readonly name = "OpenError";
}

/** The store cannot be opened, or failed while the endpoint was open. There is no in-memory fallback. */
export class StoreError extends ConclaveError<StoreErrorCode> {
  override readonly name = "StoreError";
}

/** `Endpoint.history`, `proof`, `export` or `conversations` failed. */
export class HistoryError extends ConclaveError<HistoryErrorCode> {
  override readonly name = "HistoryError";
}

/** `Endpoint.attach` or `download` failed. */
export class FileError extends ConclaveError<FileErrorCode> {
  override readonly name = "FileError";
}

/** `Endpoint.move`, `moveFile` or `arrive` was refused. */
export class MoveError extends ConclaveError<MoveErrorCode> {
  override readonly name = "MoveError";
}

/** `Endpoint.enablePush`, `disablePush` or `handlePush` failed. */
export class PushError extends ConclaveError<PushErrorCode> {
  override readonly name = "PushError";
}

/** A function of `@conclave/client/app` failed. */
export class UserError extends ConclaveError<UserErrorCode> {
  override readonly name = "UserError";
}

/** A call to the backend failed. */
export class BackendError extends ConclaveError<BackendErrorCode> {
  override readonly name: string = "BackendError";
}

/** `Backend.publish` failed. */
export class PublishError extends BackendError {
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
    code: BackendErrorCode,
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

/** `verify` could not begin, or `verifyApproval` refused a receipt. */
export class VerifyError extends ConclaveError<VerifyErrorCode> {
  override readonly name = "VerifyError";
}
