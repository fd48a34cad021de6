/** Stored work must be tried again after a restart, so its row says when, and how often it has failed. */

/** Work that waits for a time. */
export interface Due {
  readonly at: number;
  /** The attempts in a row that have not finished it. */
  readonly attempts: number;
}
