/**
 * Only one of a store's tabs, the *owner*, runs the engine, and the others send it their calls. A call can fail on that way, because there
 * are too many or the endpoint has ended. These errors tell the app whether to retry, and whether a post may still be sent.
 */
import { fromCore, toCore } from "../wasm/core_errors.js";
import { ConclaveError } from "../rules/errors.js";
import { IN_FLIGHT_MAX } from "./protocol.js";

const isSend = (operation: string): boolean => operation === "send" || operation === "sendOnce";

/** The error for a call beyond {@link IN_FLIGHT_MAX}. */
export function tooManyCalls(operation: string): ConclaveError {
  const message = `this tab has ${IN_FLIGHT_MAX} calls open, as many as it may`;
  const options = { retryable: true };
  if (isSend(operation) || operation === "choose")
    return new ConclaveError("certification-unavailable", message, options);
  return new ConclaveError("resource-exhausted", message, options);
}

/** The error for a second reader of messages that does not take over. */
export function alreadyListening(): ConclaveError {
  return new ConclaveError(
    "already-listening",
    "messages are already being read, here or in another tab or process: end that loop, or pass `takeOver: true`",
  );
}

/** The error for a tab whose store is gone, for example because the browser has cleared the site's data. */
export function storeDeleted(): ConclaveError {
  return new ConclaveError("closed", "the store was deleted", { retryable: true });
}

/** The endpoint has ended for this tab, or has paused. */
export class Ended {
  /** The failure that ended it; `undefined` after `close`. */
  readonly failure: ConclaveError | undefined;
  /** The endpoint will open again by itself. */
  readonly isPause: boolean;

  constructor(failure: ConclaveError | undefined, isPause = false) {
    this.failure = failure;
    this.isPause = isPause;
  }

  /** The error for an opening that has not finished. */
  errorForOpening(): unknown {
    return this.failure ?? this.errorFor("open", false);
  }

  /** The error for a call. `wasSent` means that an owner received the call and did not answer. */
  errorFor(operation: string, wasSent: boolean): unknown {
    const { failure: cause } = this;
    const reason = cause?.message ?? "the endpoint is closed";
    if (wasSent && isSend(operation)) {
      return new ConclaveError(
        "delivery-pending",
        `if the post was stored, it is sent when the agent is opened again: ${reason}`,
        { cause },
      );
    }
    // Opening again may help, but repeating a call on an endpoint that has ended never does.
    if (cause instanceof ConclaveError) return fromCore({ ...toCore(cause), retryable: this.isPause, cause });
    if (cause !== undefined) return cause;
    return new ConclaveError("closed", reason);
  }
}
