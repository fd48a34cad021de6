/** How to read messages. */
export interface MessagesOptions {
  /**
   * Makes this loop the agent's reader if there is another, instead of failing with `already-listening`. Pass it in a page, which
   * can be hot reloaded or opened twice.
   *
   * - An older loop in this page ends.
   * - An older loop in another tab or process finishes its message and pauses. It continues when this loop ends.
   */
  readonly takeOver?: boolean;
  /** Ends the iteration. */
  readonly signal?: AbortSignal;
}
