/** An app's handler may never return, and must not stop the agent for ever. This is a timeout for such code. */
import type { Clock } from "../../endpoint/index.js";
import { abortable } from "../../rules/util/abort.js";

/** How long the app may take for one message or result, unless it chooses another limit. */
export const HANDLING_MS_MAX = 300_000;

/** Like `withDeadline`, but rejects at the deadline even if `work` ignores its signal. `name` is for the error's message. */
export async function withTimeout<T>(
  clock: Clock,
  name: string,
  work: (signal: AbortSignal) => T | Promise<T>,
  ms = HANDLING_MS_MAX,
  outer?: AbortSignal,
): Promise<T> {
  outer?.throwIfAborted();
  const late = () => new Error(`${name} took longer than ${ms / 1000} s`);
  return clock.withDeadline({ ms, late }, outer, (signal) => abortable(Promise.resolve(work(signal)), signal));
}
