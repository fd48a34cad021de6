/**
 * Errors for calls that fail on their way to the store owner, the one tab that runs the engine on behalf of all the
 * others. A call can fail because too many are in flight or because the endpoint has ended. These errors tell the app
 * whether to retry, and whether a post may still be sent.
 */
import { deserializeError, serializeError } from "../wasm/core_errors.js";
import { ConclaveError } from "../rules/errors.js";
import { IN_FLIGHT_MAX } from "./protocol.js";

const isSend = (operation: string): boolean => ["send", "sendOnce", "addUnsent"].includes(operation);

/** Creates the error for a call that would exceed {@link IN_FLIGHT_MAX}. */
export function tooManyCallsError(operation: string): ConclaveError {
  const message = `this tab has reached the limit of ${IN_FLIGHT_MAX} pending calls`;
  const options = { retryable: true };
  if (isSend(operation) || operation === "choose")
    return new ConclaveError("certification-unavailable", message, options);
  return new ConclaveError("resource-exhausted", message, options);
}

/** Creates the error for a second message reader that did not pass `takeOver`. */
export function alreadyListeningError(): ConclaveError {
  return new ConclaveError(
    "already-listening",
    "messages are already being read, here or in another tab or process: end that loop, or pass `takeOver: true`",
  );
}

/**
 * Creates the error for a tab whose store has been deleted, by another tab or because the site's data was cleared.
 */
export function storeDeletedError(): ConclaveError {
  return new ConclaveError("closed", "the store was deleted", { retryable: true });
}

/** Describes why the endpoint has ended or paused for this tab, and produces the errors that its calls fail with. */
export class EndpointEndReason {
  /** The failure that ended the endpoint, or `undefined` after a normal `close`. */
  readonly failure: ConclaveError | undefined;
  /** Whether the endpoint is only paused, and will reopen automatically. */
  readonly isPause: boolean;

  constructor(failure: ConclaveError | undefined, isPause = false) {
    this.failure = failure;
    this.isPause = isPause;
  }

  /** Returns the error with which to reject an open that is still pending. */
  errorForOpening(): unknown {
    return this.failure ?? this.errorFor("open", false);
  }

  /**
   * Returns the error with which to reject a call. `wasSent` means that the call was sent to a store owner, which never
   * responded.
   */
  errorFor(operation: string, wasSent: boolean): unknown {
    const { failure: cause } = this;
    const reason = cause?.message ?? "the endpoint is closed";
    if (wasSent && isSend(operation)) {
      return new ConclaveError(
        "delivery-pending",
        `if the post was stored, it will be sent when the agent is reopened: ${reason}`,
        { cause },
      );
    }
    // Reopening may help, but retrying a call on an ended endpoint never does, so the error is retryable only during a
    // pause.
    if (cause instanceof ConclaveError)
      return deserializeError({ ...serializeError(cause), retryable: this.isPause, cause });
    if (cause !== undefined) return cause;
    return new ConclaveError("closed", reason);
  }
}
