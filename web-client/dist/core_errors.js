/** Converts errors to and from the plain objects that cross from the wasm module, and between tabs. */
import {
  AcknowledgeError,
  ConclaveError,
  FileError,
  HistoryError,
  ListenError,
  OpenError,
  PushError,
  SendError,
  StoreError,
} from "./errors.js";
import { describeError } from "./util/foreign_error.js";
import { isError } from "./util/kinds.js";
/** Serializes an error. The inverse of {@link fromCore}. */
export function toCore(failure) {
  if (!(failure instanceof ConclaveError)) return isError(failure) ? failure : new Error(describeError(failure));
  const { name, code, message, retryable, cause } = failure;
  const operation = name.slice(0, -"Error".length).toLowerCase();
  return { operation, code, message, retryable, ...(cause === undefined ? {} : { cause: toCore(cause) }) };
}
function isCoreFailure(value) {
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
export function fromCore(thrown) {
  if (!isCoreFailure(thrown)) return thrown;
  const { operation, code, message, retryable } = thrown;
  const options = { retryable, cause: fromCore(thrown.cause) };
  switch (operation) {
    case "send":
      return new SendError(code, message, options);
    case "listen":
      return new ListenError(code, message, options);
    case "acknowledge":
      return new AcknowledgeError(code, message, options);
    case "open":
      return new OpenError(code, message, options);
    case "store":
      return new StoreError(code, message, options);
    case "file":
      return new FileError(code, message, options);
    case "history":
      return new HistoryError(code, message, options);
    case "push":
      return new PushError(code, message, options);
    default:
      return new ConclaveError(code, message, options);
  }
}
/** Throws the result of {@link fromCore}. For the `catch` of a promise from the wasm module. */
export function throwFromCore(thrown) {
  throw fromCore(thrown);
}
