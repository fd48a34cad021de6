/**
 * A circuit breaker that determines whether a WebSocket failed because a proxy blocks WebSockets or because the network
 * is down. If a streaming HTTP response works after the failure, it requests one *trial* socket to settle the question.
 * It does no I/O; `stream_opener.ts` reports outcomes to it.
 */

/** How long to avoid WebSockets once they are known not to work. */
const BLOCKED_MS = 10 * 60_000;

type SocketHealthState =
  /** The next stream tries a WebSocket. */
  | { readonly kind: "trusted" }
  /** A WebSocket to `path` has failed, so the next stream uses an HTTP response body. */
  | { readonly kind: "suspect"; readonly path: string }
  /**
   * An HTTP stream worked after a WebSocket failed, and a trial socket is now testing whether WebSockets are blocked.
   */
  | { readonly kind: "on-trial" }
  /**
   * The suspicion that WebSockets are blocked was dropped while a trial socket was still testing it. Streams try
   * WebSockets again, but no second trial starts until the pending one ends.
   */
  | { readonly kind: "cleared" };

export class SocketHealth {
  #state: SocketHealthState = { kind: "trusted" };
  /**
   * The time until which WebSockets are avoided. A block can start in any state and ends only by expiring, because a
   * proxy may let a socket open and then drop its messages.
   */
  #blockedUntilMs = 0;

  /** Whether a WebSocket has just failed, and the reason is not known yet. */
  get isSuspect(): boolean {
    return this.#state.kind === "suspect" || this.#state.kind === "on-trial";
  }

  isBlocked(nowMs: number): boolean {
    return nowMs < this.#blockedUntilMs;
  }

  block(nowMs: number): void {
    this.#blockedUntilMs = nowMs + BLOCKED_MS;
  }

  /** Records that a stream's WebSocket failed to reach the deployment. */
  onSocketFailed(path: string): void {
    this.#state = this.#hasTrialSocket ? { kind: "on-trial" } : { kind: "suspect", path };
  }

  /**
   * Stops suspecting that WebSockets are blocked. Call it when a stream's WebSocket works, or when an HTTP stream ends,
   * which suggests that the network may be down for both.
   */
  clearSuspicion(): void {
    this.#state = { kind: this.#hasTrialSocket ? "cleared" : "trusted" };
  }

  /**
   * Records that an HTTP stream has delivered a message. If a WebSocket has just failed, returns the path at which to
   * open a trial socket, which tests whether WebSockets are blocked.
   */
  onHttpStreamWorked(): string | undefined {
    const state = this.#state;
    if (state.kind !== "suspect") return undefined;
    this.#state = { kind: "on-trial" };
    return state.path;
  }

  /** Records that the trial socket has succeeded or failed. If it failed, also call {@link block}. */
  onTrialSocketEnded(): void {
    this.#state = { kind: "trusted" };
  }

  get #hasTrialSocket(): boolean {
    return this.#state.kind === "on-trial" || this.#state.kind === "cleared";
  }
}
