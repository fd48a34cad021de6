/** One user must not keep an object busy for all others. This is a fixed-window rate limit for each user, in bounded memory. */
import { ConclaveError } from "@conclave/client";

const WINDOW_MS = 60_000;

/** Beyond this, the user whose window began first is forgotten. So a crowd of new users locks nobody out. */
export const USERS_MAX = 4_096;

export class UserRateLimit {
  readonly #callsMax: number;
  readonly #windows = new Map<string, { readonly startMs: number; calls: number }>();

  /** Each user may make `callsMax` calls in a minute. */
  constructor(callsMax: number) {
    this.#callsMax = callsMax;
  }

  /** Counts a call. Returns the error for one that is beyond the limit. */
  take(user: string, nowMs: number): ConclaveError | undefined {
    let current = this.#windows.get(user);
    // The clock can also be set back.
    if (current === undefined || Math.abs(nowMs - current.startMs) >= WINDOW_MS) {
      this.#windows.delete(user);
      this.#windows.set(user, (current = { startMs: nowMs, calls: 0 }));
      const [oldest = user] = this.#windows.keys();
      if (this.#windows.size > USERS_MAX) this.#windows.delete(oldest);
    }
    if ((current.calls += 1) <= this.#callsMax) return undefined;
    const message = `a user may make ${this.#callsMax} of these calls in a minute`;
    return new ConclaveError("resource-exhausted", message, { retryable: true });
  }
}
