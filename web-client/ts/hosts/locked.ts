/** Every platform refuses a store that is in use with the same code. */
import { ConclaveError } from "../rules/errors.js";

/** Creates the error for a store that another page, worker or process has locked. */
export function locked(how = "another page, worker or process has this agent's store open"): ConclaveError {
  return new ConclaveError("store-locked", how, { retryable: true });
}
