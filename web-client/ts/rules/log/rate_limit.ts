/**
 * A fixed-window rate limit for the log lines of one message, so that nobody can flood the log.
 *
 * One conversation may use only a part of the limit. So a stranger's conversation does not silence the lines about the others.
 */
import type { Level } from "./logger.js";

const WINDOW_MS = 60_000;

/** The lines in one window. */
const DEBUG_LIMITS = { perConversation: 100, total: 1_000 };
const OTHER_LIMITS = { perConversation: 10, total: 50 };

/** What to do with a line. The first line that a window suppresses is `announce`d, so that no line is missing in silence. */
export type Verdict = "write" | "announce" | "suppress";

export class RateLimit {
  readonly #limits: typeof DEBUG_LIMITS;
  #window = newWindow(-Infinity);

  constructor(level: Level) {
    this.#limits = level === "debug" ? DEBUG_LIMITS : OTHER_LIMITS;
  }

  /** Counts a line. Only the total limits a line that is about no conversation. */
  take(conversation: unknown, nowMs: number): Verdict {
    // The clock can also be set back.
    if (Math.abs(nowMs - this.#window.startMs) >= WINDOW_MS) this.#window = newWindow(nowMs);
    const current = this.#window;
    const count = conversation === undefined ? 0 : (current.byConversation.get(conversation) ?? 0);
    if (count >= this.#limits.perConversation || current.written >= this.#limits.total)
      return ++current.suppressed === 1 ? "announce" : "suppress";
    // Only a written line adds an entry, so `total` also bounds the map.
    current.byConversation.set(conversation, count + 1);
    current.written += 1;
    return "write";
  }
}

function newWindow(startMs: number) {
  return { startMs, written: 0, suppressed: 0, byConversation: new Map<unknown, number>() };
}
