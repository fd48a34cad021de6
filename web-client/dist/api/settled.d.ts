/** The options of `Endpoint.settled`. */
export interface SettledOptions {
  /** How many milliseconds must pass without an envelope. The default of 1,000 lets a member that is online answer. */
  readonly quietMs?: number;
  /** Stops the wait. */
  readonly signal?: AbortSignal;
}
