/**
 * Waits until an endpoint has nothing left to do, so that a short-lived program knows when it can exit without leaving
 * work undone. `src/endpoint/idle_state.rs` is the Rust side.
 */
import { backoffMs } from "../rules/util/time.js";
import { sleepOrThrow } from "../time/timer.js";

/**
 * The maximum time by which activity from strangers can delay settling. Without a limit, anyone could keep a program
 * awake indefinitely.
 */
const STRANGERS_WAIT_MS = 10_000;

/** The first and the longest delay of the exponential backoff between polls of a busy endpoint, in milliseconds. */
const POLL_MS = { first: 10, longest: 250 };

/**
 * Resolves once the endpoint has been idle for `quietMs`. `poll` returns the milliseconds since the last envelope, or
 * `undefined` while the endpoint is busy. Rejects with the signal's abort reason or with any error from `poll`.
 */
export async function waitUntilSettled(
  poll: (withStrangers: boolean) => Promise<number | undefined>,
  quietMs: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const strangersUntil = Date.now() + quietMs + STRANGERS_WAIT_MS;
  for (let polls = 1; ; polls++) {
    const idleMs = await poll(Date.now() < strangersUntil);
    if (idleMs !== undefined && idleMs >= quietMs) return;
    // Keep the interval short even while the endpoint is idle, because only a poll detects that it has ended.
    const waitMs = idleMs === undefined ? backoffMs(POLL_MS, polls) : Math.min(quietMs - idleMs, POLL_MS.longest);
    await sleepOrThrow(waitMs, signal);
  }
}
