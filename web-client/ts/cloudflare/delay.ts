import { abortable } from "../util/abort.js";
import { Deferred } from "../util/deferred.js";
import { startTimer } from "../util/timer.js";

/** Resolves after `delayMs`, or rejects when `signal` aborts. It then leaves no timer, which would keep the object awake. */
export function delay(delayMs: number, signal: AbortSignal): Promise<void> {
  const due = new Deferred();
  return abortable(due.promise, signal).finally(startTimer(due.resolve, Math.max(delayMs, 0)));
}
