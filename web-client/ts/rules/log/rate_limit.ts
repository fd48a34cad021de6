/**
 * A fixed-window rate limit for log lines that share a message. Other agents can trigger log lines, and must not be
 * able to flood the log.
 *
 * A line's *source* is the sender or conversation that triggered it. Each source may use only a tenth of the limit, so
 * it cannot crowd out lines about other sources.
 */
import type { Level } from "./logger.js";

const WINDOW_MS = 60_000;

/** The maximum number of lines per window, for each source and in total. */
const DEBUG_LIMITS = { perSource: 100, total: 1_000 };
const OTHER_LIMITS = { perSource: 10, total: 100 };

/**
 * What to do with a log line. The first line over each limit is replaced by a note that lines are being suppressed, so
 * that nothing is dropped silently.
 */
export type RateLimitDecision = "write" | "announce-source" | "announce-total" | "suppress";

export class RateLimit {
  readonly #limits: typeof DEBUG_LIMITS;
  #window = newWindow(-Infinity);

  constructor(level: Level) {
    this.#limits = level === "debug" ? DEBUG_LIMITS : OTHER_LIMITS;
  }

  /**
   * Counts a line against the limits and returns what to do with it. A line without a source is subject only to the
   * total limit.
   */
  admit(source: unknown, nowMs: number): RateLimitDecision {
    // Use the absolute difference, because the clock can be set back.
    if (Math.abs(nowMs - this.#window.startMs) >= WINDOW_MS) this.#window = newWindow(nowMs);
    const current = this.#window;
    const { perSource, total } = this.#limits;
    // Checking the total first also bounds the size of `bySource`.
    if (current.lines >= total) return current.lines++ === total ? "announce-total" : "suppress";
    const earlier = current.bySource.get(source) ?? 0;
    if (source !== undefined) current.bySource.set(source, earlier + 1);
    if (earlier >= perSource) return earlier === perSource ? "announce-source" : "suppress";
    current.lines += 1;
    return "write";
  }
}

function newWindow(startMs: number) {
  return { startMs, lines: 0, bySource: new Map<unknown, number>() };
}
