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
export declare class ConclaveError<Code extends ErrorCode = ErrorCode> extends Error {
  readonly name: string;
  /** The reason, as a stable code for programs to check. */
  readonly code: Code;
  /** Whether the same call can succeed later without any change to its arguments. */
  readonly retryable: boolean;
  constructor(code: Code, message: string, options?: ConclaveErrorOptions);
}
/** `Endpoint.send` failed. */
export declare class SendError extends ConclaveError<SendErrorCode> {
  readonly name = "SendError";
}
/** Iterating `Endpoint.messages()` failed. */
export declare class ListenError extends ConclaveError<ListenErrorCode> {
  readonly name = "ListenError";
}
/** `Delivery.acknowledge` failed. */
export declare class AcknowledgeError extends ConclaveError<AcknowledgeErrorCode> {
  readonly name = "AcknowledgeError";
}
/** `Endpoint.open` failed for a reason other than the store. */
export declare class OpenError extends ConclaveError<OpenErrorCode> {
  readonly name = "OpenError";
}
/** The store cannot be opened, or failed while the endpoint was open. There is no in-memory fallback. */
export declare class StoreError extends ConclaveError<StoreErrorCode> {
  readonly name = "StoreError";
}
/** `Endpoint.history`, `proof`, `export` or `conversations` failed. */
export declare class HistoryError extends ConclaveError<HistoryErrorCode> {
  readonly name = "HistoryError";
}
/** `Endpoint.attach` or `download` failed. */
export declare class FileError extends ConclaveError<FileErrorCode> {
  readonly name = "FileError";
}
/** `Endpoint.move`, `moveFile` or `arrive` was refused. */
export declare class MoveError extends ConclaveError<MoveErrorCode> {
  readonly name = "MoveError";
}
/** `Endpoint.enablePush`, `disablePush` or `handlePush` failed. */
export declare class PushError extends ConclaveError<PushErrorCode> {
  readonly name = "PushError";
}
/** A function of `@conclave/client/users` failed. */
export declare class UserError extends ConclaveError<UserErrorCode> {
  readonly name = "UserError";
}
/** A call to the backend failed. */
export declare class BackendError extends ConclaveError<BackendErrorCode> {
  readonly name: string;
}
/** `Backend.publish` failed. */
export declare class PublishError extends BackendError {
  readonly name = "PublishError";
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
  );
}
/** `verify` could not begin, or `verifyApproval` refused a receipt. */
export declare class VerifyError extends ConclaveError<VerifyErrorCode> {
  readonly name = "VerifyError";
}
