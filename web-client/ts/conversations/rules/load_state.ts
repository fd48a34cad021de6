/**
 * The loading and error fields shared by every live value and by the hooks that subscribe to one. They let a page
 * distinguish a pending load from a failure.
 */
import type { ConclaveError } from "../../rules/errors.js";

/** The fields of a snapshot that indicate whether it is up to date. */
export interface LoadState {
  /**
   * Whether the first read of the store is still pending. Becomes `false` once that read completes or `error` is set.
   */
  readonly isLoading: boolean;
  /**
   * The reason why the snapshot is out of date: the endpoint could not be opened, has failed or has run out of storage
   * space, or the last read failed. After a failed read, and while storage is full, the other fields keep their values
   * from the previous read. The next successful read clears the error.
   */
  readonly error: ConclaveError | undefined;
}
