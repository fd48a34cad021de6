import { abortable } from "../rules/util/abort.js";
import { withDeadline } from "../time/timer.js";

/** Runs `work`, and rejects after `ms` or when `outer` aborts, even if the work ignores its signal. */
export function withTimeout<T>(
  description: string,
  ms: number,
  outer: AbortSignal | undefined,
  work: (signal: AbortSignal) => T | Promise<T>,
): Promise<T> {
  const late = () => new DOMException(`${description} took longer than ${ms / 1000} s`, "TimeoutError");
  return withDeadline({ ms, late }, outer, (signal) => abortable(Promise.resolve(work(signal)), signal));
}
