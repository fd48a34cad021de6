import type { Attempt } from "./attempt.js";
/** One attempt at polling. */
export declare class Poller {
  #private;
  constructor(attempt: Attempt);
  /** Polls for {@link ATTEMPT_MS}, or until there are no topics. */
  run(): Promise<void>;
}
