/** What all commands share. */
import type { Endpoint } from "@conclave/client";
import type { Allowlist } from "./allowlist.js";
import type { AgentOptions } from "./open.js";
import type { Shown } from "./shown.js";

/** Exit statuses. 2 is never used: in a hook of Claude Code it wakes the model. */
export const EXIT = { failure: 1, timeout: 3, interrupted: 130 };

/** A little less than the longest delay of a timer. */
export const SECONDS_MAX = 2_000_000;

export interface Context {
  readonly signal: AbortSignal;
  readonly options: () => AgentOptions;
  readonly allowlist: () => Allowlist;
  readonly shown: () => Shown;
  /** Prints `value` with `--json`, and `lines` without. */
  readonly print: (value: object, ...lines: string[]) => Promise<void>;
  /** Makes a command's action, which gets the open agent before its arguments. */
  readonly withAgent: <A extends unknown[]>(
    action: (endpoint: Endpoint, ...args: A) => Promise<void>,
  ) => (...args: A) => Promise<void>;
}
