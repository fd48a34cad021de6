/**
 * The engine decides whom a conversation awaits (`Endpoint.awaited`). But every post waits for a moment, and the engine knows nothing of
 * retired devices. So this file decides when a view asks it, and which names the view shows. Does no I/O.
 */
import type { Wait } from "../../rules/events.js";
import type { AgentAddress } from "../../rules/types.js";
import type { MemberFacts } from "./membership.js";

/** A member that is online certifies a post within this time. */
const GRACE_MS = 5_000;

/** The time in which a view shows no wait. It begins again with each certified post, so nobody is named while a backlog is certified. */
export class GracePeriod {
  #state:
    | { readonly kind: "unknown" | "idle" }
    | { readonly kind: "waiting"; readonly total: number; readonly since: number } = { kind: "unknown" };

  /** Whether the view has not seen the wait begin. Then `remainingMs` needs the backend's time, because a visit can be very short. */
  get needsStart(): boolean {
    return this.#state.kind === "unknown";
  }

  /** The view has not followed the conversation up to now. */
  reset(): void {
    this.#state = { kind: "unknown" };
  }

  /** Nothing waits. */
  end(): void {
    this.#state = { kind: "idle" };
  }

  /** Notes that something waits behind `total` certified posts, since `start` if that is news. Returns 0 once the period is over. */
  remainingMs(total: number, now: number, start = now): number {
    const known = this.#state.kind === "waiting" && this.#state.total === total ? this.#state.since : start;
    // The clock may have been set back.
    const since = Math.min(known, now);
    this.#state = { kind: "waiting", total, since };
    return Math.max(since + GRACE_MS - now, 0);
  }
}

/**
 * Leaves out retired devices, because they do not come back. One that alone holds up a proposed post stays: otherwise its user could stop
 * the conversation, and hide by signing out.
 */
export function shownAsAwaited(wait: Wait, members: readonly MemberFacts[]): readonly AgentAddress[] {
  const inUse = wait.members.filter((one) => members.find(({ agent }) => agent === one)?.device !== "retired");
  return inUse.length === 0 && wait.for === "signatures" ? wait.members : inUse;
}
