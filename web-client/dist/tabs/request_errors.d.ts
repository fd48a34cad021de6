import { ConclaveError, ListenError } from "../errors.js";
/** The error for a request beyond {@link IN_FLIGHT_MAX}. */
export declare function tooManyRequests(operation: string): ConclaveError;
/** The error for a second reader of messages that does not take over. */
export declare function alreadyListening(): ListenError;
/** The endpoint has ended for this tab. */
export declare class Ended {
  /** The failure that ended it; `undefined` after `close`. */
  readonly failure: ConclaveError | undefined;
  constructor(failure: ConclaveError | undefined);
  /** The error for a request. `wasSent` means that an owner received the request and did not answer. */
  errorFor(operation: string, wasSent: boolean): unknown;
}
