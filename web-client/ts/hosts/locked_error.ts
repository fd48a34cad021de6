/** The `store-locked` error, shared so that every platform reports a store that is in use in the same way. */
import { ConclaveError } from "../rules/errors.js";

/** Creates the error for a store that another page, worker or process has locked. */
export function storeLockedError(how = "another page, worker or process has this agent's store open"): ConclaveError {
  return new ConclaveError("store-locked", how, { retryable: true });
}
