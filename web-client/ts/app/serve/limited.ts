import { startTimer } from "../../endpoint/index.js";
import { abortable, following } from "../../rules/util/abort.js";

/** How long the app may take for one message or result, unless it chooses another limit. */
export const HANDLING_MS_MAX = 300_000;

/** Runs `work` with a signal that aborts when it is over, has taken too long, or `outer` aborts. Does not wait for it after that. */
export async function limited<T>(
  name: string,
  work: (signal: AbortSignal) => T | Promise<T>,
  limitMs = HANDLING_MS_MAX,
  outer?: AbortSignal,
): Promise<T> {
  outer?.throwIfAborted();
  const attempt = following(outer);
  const cancel = startTimer(() => attempt.abort(new Error(`${name} took longer than ${limitMs / 1000} s`)), limitMs);
  try {
    return await abortable(Promise.resolve(work(attempt.signal)), attempt.signal);
  } finally {
    cancel();
    attempt.abort();
  }
}
