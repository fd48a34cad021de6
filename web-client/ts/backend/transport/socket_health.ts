/**
 * A WebSocket that fails can mean a proxy that blocks WebSockets, or a network that is down. This circuit breaker tells the two apart:
 * if a response body gets through afterwards, it asks for one *trial* socket. It does no I/O; `stream_opener.ts` reports to it.
 */

/** How long to avoid WebSockets that are known not to work. */
const BLOCKED_MS = 10 * 60_000;

type State =
  /** The next stream tries a WebSocket. */
  | { readonly kind: "trusted" }
  /** The WebSocket at `path` has failed, so the next stream uses a response body. */
  | { readonly kind: "suspect"; readonly path: string }
  /** A body got through, and the trial is running. */
  | { readonly kind: "on-trial" }
  /** The suspicion was dropped during the trial. Streams try WebSockets again, but no second trial starts before that one ends. */
  | { readonly kind: "cleared" };

export class SocketHealth {
  #state: State = { kind: "trusted" };
  /** A block can begin in any state, and only time ends it: a proxy may let a socket open, and then drop its messages. */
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

  /** A stream's WebSocket did not get through. */
  socketFailed(path: string): void {
    this.#state = this.#hasTrial ? { kind: "on-trial" } : { kind: "suspect", path };
  }

  /** A stream's WebSocket got through. Or a response body has ended, so the network may be down for both. */
  dropSuspicion(): void {
    this.#state = { kind: this.#hasTrial ? "cleared" : "trusted" };
  }

  /** A response body has brought a message. Returns the path at which to open a trial socket, if one is due. */
  bodyWorked(): string | undefined {
    const state = this.#state;
    if (state.kind !== "suspect") return undefined;
    this.#state = { kind: "on-trial" };
    return state.path;
  }

  /** If the trial has failed, also call {@link block}. */
  trialEnded(): void {
    this.#state = { kind: "trusted" };
  }

  get #hasTrial(): boolean {
    return this.#state.kind === "on-trial" || this.#state.kind === "cleared";
  }
}
