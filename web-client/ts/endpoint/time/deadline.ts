/** Limits how long some work may take. */
import { linkedController } from "../../rules/util/abort.js";
import { startTimer } from "./timer.js";

/** How long the work may take, and the reason with which its signal aborts after that. */
export interface TimeLimit {
  readonly ms: number;
  late?(): Error;
}

/** Runs `work` with a signal that aborts when it is over, has taken too long, or `outer` aborts. The work must heed the signal. */
export async function withDeadline<T>(
  { ms, late }: TimeLimit,
  outer: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const attempt = linkedController(outer);
  const cancel = startTimer(() => attempt.abort(late?.()), ms);
  try {
    return await work(attempt.signal);
  } finally {
    cancel();
    attempt.abort();
  }
}
