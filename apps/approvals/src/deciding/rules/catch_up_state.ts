/**
 * A page must not say "no requests" while some are still arriving. This file decides whether a device's list of requests may still be
 * incomplete: `ApprovalsState.isCatchingUp`. Start at `update`. Does no I/O.
 *
 * It has hysteresis. Catching up begins only with a connection, a burst or a backlog, so a single new request causes no flicker. It ends
 * when nothing is left to read or to expect. A *backlog* is the posts of one asking agent that this device has got, and that the two have
 * not yet confirmed (*certified*).
 */
import type { ConnectionEvent } from "@conclave/client";
import { type Limits, SLEEPER_LIMITS } from "@conclave/client/extension";

/** So many posts that wait to be stored are a burst. */
const BURST = 8;

/** An asker has nothing more to send if so many of its posts were certified, and no new one came. */
const CERTIFIED_IN_A_ROW = 5;

/** After so long without progress, the asker counts as away. One that sleeps needs a few seconds to wake. */
export const PATIENCE_MS = 10_000;

/** The pause between two updates is a quarter of the time that catching up has taken, within these bounds. */
const POLL_MS = { shortest: 25, longest: 1_000 };

/** What a device knows at one moment. */
export interface CatchUpFacts {
  readonly connection: Pick<ConnectionEvent, "state" | "since">;
  /** How many posts the endpoint has, and the list has not. */
  readonly untaken: number;
  /** Whether an asker's conversation is not read to its end, or an asker has yet to answer the `hello` that announced this device. */
  readonly isExpecting: boolean;
  /** The ids of each asker's uncertified posts, oldest first. */
  readonly backlogs: ReadonlyMap<string, readonly string[]>;
}

interface Backlog {
  readonly newest: string | undefined;
  readonly length: number;
  /** Until it is this short, the asker may hold more posts. */
  readonly drainedLength: number;
}

export class CatchUpState {
  /** Half of what a sleeping asker sends to a device that is away. It holds the rest back. */
  readonly #longBacklog: number;
  #backlogs = new Map<string, Backlog>();
  #connectionSince: number | undefined;
  /** Present while it is catching up. `progressAt` is when something last arrived or changed. */
  #run: { readonly beganAt: number; progressAt: number } | undefined;

  constructor({ unfinishedPosts }: Limits) {
    this.#longBacklog = Math.min(unfinishedPosts, SLEEPER_LIMITS.unfinishedPosts) / 8;
  }

  /** Whether `isExpecting` can matter to the next update. It costs queries, so the caller may otherwise pass `false`. */
  isUnsettled({ since }: CatchUpFacts["connection"]): boolean {
    return this.#run !== undefined || since !== this.#connectionSince;
  }

  /** Returns whether the list is catching up. `now` is in milliseconds, on a monotonic clock. */
  update({ connection, untaken, isExpecting, backlogs }: CatchUpFacts, now: number): boolean {
    const isOnline = connection.state === "online";
    const isUnsettled = this.isUnsettled(connection) || untaken >= BURST;
    const run = this.#run ?? { beganAt: now, progressAt: now };
    const hasMoved = this.#follow(isOnline ? backlogs : new Map());
    if (hasMoved || untaken > 0 || connection.since !== this.#connectionSince) run.progressAt = now;
    const isAway = now - run.progressAt >= PATIENCE_MS;
    if (isAway)
      for (const [asker, backlog] of this.#backlogs) this.#backlogs.set(asker, { ...backlog, drainedLength: Infinity });
    const isCatchingUp =
      connection.state === "connecting" ||
      [...this.#backlogs.values()].some(({ length, drainedLength }) => length > drainedLength) ||
      (isUnsettled && (untaken > 0 || (isExpecting && isOnline && !isAway)));
    this.#connectionSince = connection.since;
    this.#run = isCatchingUp ? run : undefined;
    return isCatchingUp;
  }

  /** When to update again, because no event reports that a conversation is read to its end. `Infinity` once it has caught up. */
  pollMs(now: number): number {
    if (this.#run === undefined) return Infinity;
    return Math.min(Math.max((now - this.#run.beganAt) / 4, POLL_MS.shortest), POLL_MS.longest);
  }

  /** Returns whether a backlog has changed. */
  #follow(backlogs: CatchUpFacts["backlogs"]): boolean {
    const known = this.#backlogs;
    let hasMoved = false;
    this.#backlogs = new Map();
    for (const [asker, posts] of backlogs) {
      const before = known.get(asker);
      const newest = posts.at(-1);
      const { length } = posts;
      const hasGrown = before === undefined || newest !== before.newest;
      const whenNew = length >= this.#longBacklog ? length - CERTIFIED_IN_A_ROW : Infinity;
      this.#backlogs.set(asker, { newest, length, drainedLength: hasGrown ? whenNew : before.drainedLength });
      hasMoved ||= hasGrown || length !== before.length;
    }
    return hasMoved;
  }
}
