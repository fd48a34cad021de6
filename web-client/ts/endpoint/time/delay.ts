import { abortable } from "../../rules/util/abort.js";
import { Deferred } from "../../rules/util/deferred.js";
import { startTimer } from "./timer.js";

/** Resolves after `delayMs`, or rejects when `signal` aborts. It then leaves no timer, which would keep a process or an object awake. */
export function delay(delayMs: number, signal: AbortSignal): Promise<void> {
  const due = new Deferred();
  return abortable(due.promise, signal).finally(startTimer(due.resolve, Math.max(delayMs, 0)));
}
