/** Converts errors to and from the plain objects that cross from the wasm module, and between tabs. */
import {
  AcknowledgeError,
  type AcknowledgeErrorCode,
  ConclaveError,
  type ErrorCode,
  FileError,
  type FileErrorCode,
  HistoryError,
  type HistoryErrorCode,
  ListenError,
  type ListenErrorCode,
  OpenError,
  type OpenErrorCode,
  PushError,
  type PushErrorCode,
  SendError,
  type SendErrorCode,
  StoreError,
  type StoreErrorCode,
} from "../../rules/errors.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { isError } from "../../rules/util/kinds.js";

/** An error as the wasm module serializes it. */
interface CoreFailure {
  /** The failed operation. An unknown operation, from another release, maps to the base class. */
  readonly operation: string;
  readonly code: string;
  readonly message: string;
  readonly retryable: boolean;
  readonly cause?: unknown;
}

/** Serializes an error. The inverse of {@link fromCore}. */
export function toCore(failure: unknown): object {
  if (!(failure instanceof ConclaveError)) return isError(failure) ? failure : new Error(describeError(failure));
  const { name, code, message, retryable, cause } = failure;
  const operation = name.slice(0, -"Error".length).toLowerCase();
  return { operation, code, message, retryable, ...(cause === undefined ? {} : { cause: toCore(cause) }) };
}

function isCoreFailure(value: unknown): value is CoreFailure {
  return (
    typeof value === "object" &&
    value !== null &&
    "operation" in value &&
    "code" in value &&
    typeof value.code === "string" &&
    "message" in value &&
    typeof value.message === "string"
  );
}

/**
 * Converts a failure of the wasm module to a typed error. Any other value is returned unchanged: it is an abort reason,
 * or a bug that must not look like an expected failure.
 */
export function fromCore(thrown: unknown): unknown {
  if (!isCoreFailure(thrown)) return thrown;
  const { operation, code, message, retryable } = thrown;
  const options = { retryable, cause: fromCore(thrown.cause) };
  switch (operation) {
    case "send":
      return new SendError(code as SendErrorCode, message, options);
    case "listen":
      return new ListenError(code as ListenErrorCode, message, options);
    case "acknowledge":
      return new AcknowledgeError(code as AcknowledgeErrorCode, message, options);
    case "open":
      return new OpenError(code as OpenErrorCode, message, options);
    case "store":
      return new StoreError(code as StoreErrorCode, message, options);
    case "file":
      return new FileError(code as FileErrorCode, message, options);
    case "history":
      return new HistoryError(code as HistoryErrorCode, message, options);
    case "push":
      return new PushError(code as PushErrorCode, message, options);
    default:
      return new ConclaveError(code as ErrorCode, message, options);
  }
}

/** Throws the result of {@link fromCore}. For the `catch` of a promise from the wasm module. */
export function throwFromCore(thrown: unknown): never {
  throw fromCore(thrown);
}
