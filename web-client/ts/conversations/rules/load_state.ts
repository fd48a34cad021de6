/** A page must be able to tell a wait from a failure. So every live value and every hook that follows one has these two fields. */
import type { ConclaveError } from "../../rules/errors.js";

/** Whether a snapshot is current. */
export interface LoadState {
  /** `true` until the store has been read once, or there is an `error`. */
  readonly isLoading: boolean;
  /**
   * Why the snapshot is not current: the endpoint could not be opened, has failed or has no room, or the last read has failed. After a
   * failed read, and while there is no room, the other fields are those of the read before. The next read that succeeds clears it.
   */
  readonly error: ConclaveError | undefined;
}
