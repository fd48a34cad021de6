/**
 * Converts errors to plain objects and back, because an error would lose its class and code when passed out of the wasm
 * module or between tabs.
 */
import { ConclaveError, type ErrorCode } from "../rules/errors.js";
import { describeError } from "../rules/util/foreign_error.js";
import { isError } from "../rules/util/type_guards.js";

/** An error as serialised by the wasm module. */
interface CoreFailure {
  readonly code: ErrorCode;
  readonly message: string;
  readonly retryable: boolean;
  readonly cause?: unknown;
}

/** Serialises an error so that it can be sent to another tab or thread. The inverse of {@link deserializeError}. */
export function serializeError(failure: unknown): object {
  if (!(failure instanceof ConclaveError)) return isError(failure) ? failure : new Error(describeError(failure));
  const { code, message, retryable, cause } = failure;
  return { code, message, retryable, ...(cause === undefined ? {} : { cause: serializeError(cause) }) };
}

function isCoreFailure(value: unknown): value is CoreFailure {
  if (typeof value !== "object" || value === null || isError(value)) return false;
  const { code, message, retryable } = value as Partial<Record<keyof CoreFailure, unknown>>;
  return typeof code === "string" && typeof message === "string" && typeof retryable === "boolean";
}

/**
 * Converts a serialised failure from the wasm module to a `ConclaveError`. Any other value is returned unchanged,
 * because it is either an abort reason or a bug, which must not look like an expected failure.
 */
export function deserializeError(thrown: unknown): unknown {
  if (!isCoreFailure(thrown)) return thrown;
  const { code, message, retryable, cause } = thrown;
  return new ConclaveError(code, message, { retryable, cause: deserializeError(cause) });
}

/** Throws the result of {@link deserializeError}. Pass it to `catch` on a promise from the wasm module. */
export function throwDeserialized(thrown: unknown): never {
  throw deserializeError(thrown);
}
