/**
 * Waits for `promise`, or rejects with the signal's reason as soon as it aborts. The promise is not cancelled; its
 * result is then ignored.
 */
export async function abortable<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  let stop: (() => void) | undefined;
  const aborted = new Promise<never>((_, reject) => {
    stop = () => reject(signal.reason as unknown);
    if (signal.aborted) stop();
    else signal.addEventListener("abort", stop, { once: true });
  });
  try {
    return await Promise.race([promise, aborted]);
  } finally {
    if (stop !== undefined) signal.removeEventListener("abort", stop);
  }
}

/** Resolves with the signal's reason when it aborts. */
export function whenAborted(signal: AbortSignal): Promise<unknown> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve(signal.reason);
    else signal.addEventListener("abort", () => resolve(signal.reason));
  });
}

/**
 * Creates an `AbortController` that also aborts when any of `signals` does. Abort it once the work is done, to remove
 * its listeners from those signals.
 */
export function linkedController(...signals: readonly (AbortSignal | undefined)[]): AbortController {
  const controller = new AbortController();
  for (const signal of signals) {
    const follow = (): void => controller.abort(signal?.reason);
    if (signal?.aborted === true) follow();
    if (controller.signal.aborted) break;
    signal?.addEventListener("abort", follow);
    controller.signal.addEventListener("abort", () => signal?.removeEventListener("abort", follow));
  }
  return controller;
}
