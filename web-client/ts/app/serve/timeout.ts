import { withDeadline } from "../../endpoint/index.js";
import { abortable } from "../../rules/util/abort.js";

/** How long the app may take for one message or result, unless it chooses another limit. */
export const HANDLING_MS_MAX = 300_000;

/** Runs one of the app's handlers under a deadline. The app may ignore the signal, so nothing waits for it after that. */
export async function withTimeout<T>(
  name: string,
  work: (signal: AbortSignal) => T | Promise<T>,
  ms = HANDLING_MS_MAX,
  outer?: AbortSignal,
): Promise<T> {
  outer?.throwIfAborted();
  const late = () => new Error(`${name} took longer than ${ms / 1000} s`);
  return withDeadline({ ms, late }, outer, (signal) => abortable(Promise.resolve(work(signal)), signal));
}
