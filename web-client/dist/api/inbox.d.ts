/** How to read the inbox. */
export interface InboxOptions {
  /** Skips deliveries with a lower `sequence`. */
  readonly from?: number;
  /** Waits for new messages after the last one. By default the iteration ends there. */
  readonly follow?: boolean;
  /** Ends the iteration. */
  readonly signal?: AbortSignal;
}
