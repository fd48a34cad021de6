/**
 * Decides when a view asks the engine which members a conversation is waiting for (`Endpoint.waitingFor`), and which of
 * them it shows. The engine's result needs filtering, because every post waits briefly and the engine does not know
 * about retired devices. Does no I/O.
 */
import type { PendingMembers } from "../../rules/events.js";
import type { AgentAddress } from "../../rules/types.js";
import type { StoredMemberInfo } from "../../conversations/rules/membership.js";

/**
 * How long a post may wait before a view shows who it is waiting for. Online members certify a post within this time.
 */
export const GRACE_MS = 5_000;

/**
 * The period before a view shows that a conversation is waiting for members. It restarts with each certified post, so
 * that no member is singled out while a backlog is being certified.
 */
export class PendingMembersGracePeriod {
  #state:
    | { readonly kind: "unknown" | "idle" }
    | { readonly kind: "waiting"; readonly total: number; readonly since: number } = { kind: "unknown" };

  /**
   * Whether the view does not know when the conversation started waiting. If so, pass the start time recorded by the
   * backend to `recordWaitAndGetRemainingMs`, because the user may close the view before a grace period counted from
   * now would end.
   */
  get needsStartTime(): boolean {
    return this.#state.kind === "unknown";
  }

  /** Marks the start of the wait as unknown, because the view has not been following the conversation continuously. */
  reset(): void {
    this.#state = { kind: "unknown" };
  }

  /** Records that the conversation is no longer waiting for anything. */
  end(): void {
    this.#state = { kind: "idle" };
  }

  /**
   * Records that the conversation is waiting after `total` certified posts, and returns the time left in the grace
   * period, or 0 once it is over. `start` is used only if the wait is new.
   */
  recordWaitAndGetRemainingMs(total: number, now: number, start = now): number {
    const known = this.#state.kind === "waiting" && this.#state.total === total ? this.#state.since : start;
    // The clock may have been set back.
    const since = Math.min(known, now);
    this.#state = { kind: "waiting", total, since };
    return Math.max(since + GRACE_MS - now, 0);
  }
}

/**
 * Returns the members to show as holding up the conversation. Retired devices are omitted because they never come back,
 * unless only their signatures are missing from a proposed post. Otherwise a user could stall the conversation and hide
 * that by retiring the device.
 */
export function pendingMembersToShow(
  wait: PendingMembers,
  members: readonly StoredMemberInfo[],
): readonly AgentAddress[] {
  const inUse = wait.members.filter((one) => members.find(({ agent }) => agent === one)?.device !== "retired");
  return inUse.length === 0 && wait.for === "signatures" ? wait.members : inUse;
}
