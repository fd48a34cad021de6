/** The types and constants shared by all commands. */
import type { Endpoint } from "@conclave/client";
import type { Allowlist } from "./allowlist.js";
import type { AgentOptions } from "./open_agent.js";
import type { ShownPostTracker } from "./shown_post_tracker.js";

/**
 * The exit statuses. Status 2 is never used, because in a Claude Code hook it wakes the model. `verify` exits with 1
 * for an invalid file, so it reports its own failures with `verifyFailure`.
 */
export const EXIT = { failure: 1, timeout: 3, verifyFailure: 7, interrupted: 130 };

/** The longest timeout that an option accepts, in seconds. It is just below the maximum delay of a JavaScript timer. */
export const SECONDS_MAX = 2_000_000;

export interface CommandContext {
  readonly signal: AbortSignal;
  readonly options: () => AgentOptions;
  readonly allowlist: () => Allowlist;
  readonly shownPosts: () => ShownPostTracker;
  /**
   * Prints `value` as JSON if `--json` is set, and `lines` otherwise. `lines` is not a rest parameter, because a
   * history can have more lines than a call can have arguments.
   */
  readonly print: (value: object, lines: string | readonly string[]) => Promise<void>;
  /**
   * Wraps a command's action so that it receives the open endpoint as its first argument. The endpoint is closed when
   * the action ends.
   */
  readonly withAgent: <A extends unknown[], R>(
    action: (endpoint: Endpoint, ...args: A) => Promise<R>,
  ) => (...args: A) => Promise<R>;
}
