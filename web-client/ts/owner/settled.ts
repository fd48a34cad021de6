/**
 * A short-lived program must know when it can stop without leaving work undone. This waits until the endpoint has nothing left to do;
 * `src/endpoint/settled.rs` is the other side.
 */
import { backoffMs } from "../rules/util/time.js";
import { sleepOrThrow } from "../time/timer.js";

/** Strangers delay the result by at most this many milliseconds. Otherwise anybody could keep a program awake for ever. */
const STRANGERS_WAIT_MS = 10_000;

/** The exponential backoff between two polls of a busy endpoint, in milliseconds. */
const POLL_MS = { first: 10, longest: 250 };

/**
 * Resolves when the endpoint has been idle for `quietMs`. `poll` gives the milliseconds since the last envelope, or `undefined`
 * while the endpoint is busy. Rejects with the signal's reason, or with the error of `poll`.
 */
export async function untilSettled(
  poll: (withStrangers: boolean) => Promise<number | undefined>,
  quietMs: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const strangersUntil = Date.now() + quietMs + STRANGERS_WAIT_MS;
  for (let polls = 1; ; polls++) {
    const idleMs = await poll(Date.now() < strangersUntil);
    if (idleMs !== undefined && idleMs >= quietMs) return;
    // Also short while the endpoint is idle: only a poll notices that it has ended.
    const waitMs = idleMs === undefined ? backoffMs(POLL_MS, polls) : Math.min(quietMs - idleMs, POLL_MS.longest);
    await sleepOrThrow(waitMs, signal);
  }
}
