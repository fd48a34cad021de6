import type { AsyncReader } from "./async_reader.js";
/**
 * Sends values to any number of async readers. A reader that falls more than {@link BACKLOG_MAX} values behind loses
 * the oldest. That is acceptable because each value is a full state that replaces earlier ones.
 */
export declare class Broadcast<T> {
  #private;
  /** Ends every reader after its queued values. */
  end(): void;
  /** Gives a value to every reader. */
  publish(value: T): void;
  /** Creates a reader of `initial` and then of every published value, until it returns or the signal aborts. */
  subscribe(initial: readonly T[], signal: AbortSignal | undefined): AsyncReader<T>;
}
