/** Timers for delays that a caller or a deployment chooses. Only a constant may go to `setTimeout` itself; a test checks that. */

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
