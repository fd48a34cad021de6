/** Turns a failed call into a typed error with advice for the caller (API-224, API-284). */
import { BackendError, PublishError } from "../errors.js";
import { type CallFailure } from "../transport/status.js";
/** The typed error for a call that failed. */
export declare function backendError(method: string, failure: CallFailure): BackendError;
/** The typed error for a publish that failed. */
export declare function publishError(failure: CallFailure): PublishError;
