/**
 * Timers, sleeps and deadlines. Each clears its timer when aborted, because a pending timer keeps a process or Durable
 * Object awake.
 *
 * Use these for every computed delay. Only constants may be passed directly to `setTimeout`, which a test enforces. The
 * `start` parameters let a `Clock` substitute its own timers for the runtime's.
 */
import { linkedController } from "../rules/util/abort.js";

/** The longest delay that `setTimeout` supports, almost 25 days. A longer one overflows and fires immediately. */
const STEP_MS_MAX = 2 ** 31 - 1;

/**
 * Calls `callback` after `delayMs`, which may exceed the limit of `setTimeout`. Returns a function that cancels the
 * timer.
 */
export function startTimer(callback: () => void, delayMs: number): () => void {
  let timer: ReturnType<typeof setTimeout>;
  const wait = (remainingMs: number): void => {
    timer =
      remainingMs > STEP_MS_MAX
        ? setTimeout(wait, STEP_MS_MAX, remainingMs - STEP_MS_MAX)
        : setTimeout(callback, remainingMs);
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

/** Lets a loop sleep until its next task is due, and lets other code wake it early when the due time changes. */
export class InterruptibleSleep {
  #current: AbortController | undefined;

  /** Resolves after `delayMs`, or earlier if `signal` aborts or `interrupt` is called. Calls must not overlap. */
  async sleep(delayMs: number, signal: AbortSignal): Promise<void> {
    this.#current = linkedController(signal);
    await sleep(delayMs, this.#current.signal);
    this.#current.abort();
  }

  /** Ends the current sleep early. Has no effect on later sleeps. */
  interrupt(): void {
    this.#current?.abort();
  }
}

/** A timeout for a piece of work, and the reason with which to abort the work when it expires. */
export interface TimeLimit {
  readonly ms: number;
  /** Creates the abort reason for when the time limit expires. */
  late?(): Error;
}

/**
 * Runs `work` with a signal that aborts when the time limit expires, when `outer` aborts, or when the work finishes.
 * Cancellation is cooperative, so `work` must observe the signal.
 */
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
