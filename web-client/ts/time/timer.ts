/**
 * Timers, sleeps and deadlines. Each clears its timer when it is aborted, because a timer keeps a process or a Durable Object awake.
 *
 * Use these for every delay that is computed. Only a constant may go to `setTimeout` itself; a test checks that.
 * `start` replaces the runtime's timers, for a `Clock`.
 */
import { linkedController } from "../rules/util/abort.js";

/** A longer timer of the runtime overflows, and fires at once. This is almost 25 days. */
const STEP_MS_MAX = 2 ** 31 - 1;

/** Calls `callback` after `delayMs`, however long that is. Returns the function that cancels the timer. */
export function startTimer(callback: () => void, delayMs: number): () => void {
  let timer: ReturnType<typeof setTimeout>;
  const wait = (restMs: number): void => {
    timer = restMs > STEP_MS_MAX ? setTimeout(wait, STEP_MS_MAX, restMs - STEP_MS_MAX) : setTimeout(callback, restMs);
  };
  wait(delayMs);
  return () => clearTimeout(timer);
}

/** Resolves after `delayMs`, or as soon as `signal` aborts. */
export function sleep(delayMs: number, signal?: AbortSignal, start = startTimer): Promise<void> {
  return new Promise((resolve) => {
    const stop = () => {
      cancel();
      signal?.removeEventListener("abort", stop);
      resolve();
    };
    const cancel = start(stop, Math.max(delayMs, 0));
    if (signal?.aborted === true) stop();
    else signal?.addEventListener("abort", stop);
  });
}

/** Like {@link sleep}, but rejects with the signal's reason when it aborts. */
export async function sleepOrThrow(
  delayMs: number,
  signal: AbortSignal | undefined,
  start = startTimer,
): Promise<void> {
  await sleep(delayMs, signal, start);
  signal?.throwIfAborted();
}

/** Lets a loop sleep until its next task is due, and lets others wake it when that time changes. */
export class InterruptibleSleep {
  #current: AbortController | undefined;

  /** Like the function `sleep`, but also ends at `interrupt`. Make one call at a time. */
  async sleep(delayMs: number, signal: AbortSignal): Promise<void> {
    this.#current = linkedController(signal);
    await sleep(delayMs, this.#current.signal);
    this.#current.abort();
  }

  /** Ends the current sleep. It has no effect on a later one. */
  interrupt(): void {
    this.#current?.abort();
  }
}

/** How long the work may take, and the reason with which its signal aborts after that. */
export interface TimeLimit {
  readonly ms: number;
  /** Makes the reason with which the signal aborts when the time is over. */
  late?(): Error;
}

/** Runs `work` with a signal that aborts when it is over, has taken too long, or `outer` aborts. The work must heed the signal. */
export async function withDeadline<T>(
  { ms, late }: TimeLimit,
  outer: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<T>,
  start = startTimer,
): Promise<T> {
  const attempt = linkedController(outer);
  const cancel = start(() => attempt.abort(late?.()), ms);
  try {
    return await work(attempt.signal);
  } finally {
    cancel();
    attempt.abort();
  }
}
