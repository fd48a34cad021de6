/**
 * Other agents can cause log lines, and must not flood the log. This is a fixed-window rate limit for the lines of one message.
 *
 * The *source* of a line is the sender or the conversation that has caused it. One source may use only a tenth of the limit, so it cannot
 * silence the lines about the others.
 */
import type { Level } from "./logger.js";

const WINDOW_MS = 60_000;

/** The lines in one window. */
const DEBUG_LIMITS = { perSource: 100, total: 1_000 };
const OTHER_LIMITS = { perSource: 10, total: 100 };

/** What to do with a line. The first line beyond each limit is announced, so that no line is missing in silence. */
export type Verdict = "write" | "announce-source" | "announce-total" | "suppress";

export class RateLimit {
  readonly #limits: typeof DEBUG_LIMITS;
  #window = newWindow(-Infinity);

  constructor(level: Level) {
    this.#limits = level === "debug" ? DEBUG_LIMITS : OTHER_LIMITS;
  }

  /** Counts a line. Only the total limits a line without a source. */
  take(source: unknown, nowMs: number): Verdict {
    // The clock can also be set back.
    if (Math.abs(nowMs - this.#window.startMs) >= WINDOW_MS) this.#window = newWindow(nowMs);
    const current = this.#window;
    const { perSource, total } = this.#limits;
    // This check comes first, so it also bounds the map.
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
