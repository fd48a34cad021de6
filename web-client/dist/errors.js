/** The base class of every error of this package. */
export class ConclaveError extends Error {
  name = "ConclaveError";
  /** The reason, as a stable code for programs to check. */
  code;
  /** Whether the same call can succeed later without any change to its arguments. */
  retryable;
  constructor(code, message, options = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.retryable = options.retryable ?? false;
  }
}
/** `Endpoint.send` failed. */
export class SendError extends ConclaveError {
  name = "SendError";
}
/** Iterating `Endpoint.messages()` failed. */
export class ListenError extends ConclaveError {
  name = "ListenError";
}
/** `Delivery.acknowledge` failed. */
export class AcknowledgeError extends ConclaveError {
  name = "AcknowledgeError";
}
/** `Endpoint.open` failed for a reason other than the store. */
export class OpenError extends ConclaveError {
  name = "OpenError";
}
/** The store cannot be opened, or failed while the endpoint was open. There is no in-memory fallback. */
export class StoreError extends ConclaveError {
  name = "StoreError";
}
/** `Endpoint.history`, `proof`, `export` or `conversations` failed. */
export class HistoryError extends ConclaveError {
  name = "HistoryError";
}
/** `Endpoint.attach` or `download` failed. */
export class FileError extends ConclaveError {
  name = "FileError";
}
/** `Endpoint.move`, `moveFile` or `arrive` was refused. */
export class MoveError extends ConclaveError {
  name = "MoveError";
}
/** `Endpoint.enablePush`, `disablePush` or `handlePush` failed. */
export class PushError extends ConclaveError {
  name = "PushError";
}
/** A function of `@conclave/client/users` failed. */
export class UserError extends ConclaveError {
  name = "UserError";
}
/** A call to the backend failed. */
export class BackendError extends ConclaveError {
  name = "BackendError";
}
/** `Backend.publish` failed. */
export class PublishError extends BackendError {
  name = "PublishError";
  /**
   * True if the publish certainly stored nothing. If false, it may have stored everything. Publish the same envelopes
   * again or call `Backend.settle` to find out, before you publish a different envelope for the same message.
   */
  isRefused;
  /** Why the publish was rejected, if the deployment gave a reason. */
  reason;
  /** The index of the rejected envelope; `undefined` if the request as a whole was rejected. */
  index;
  constructor(code, message, options) {
    super(code, message, options);
    this.isRefused = options.isRefused;
    this.reason = options.reason;
    this.index = options.index;
  }
}
/** `verify` could not begin, or `verifyApproval` refused a receipt. */
export class VerifyError extends ConclaveError {
  name = "VerifyError";
}
