/** Shares the batches of one store's records among other threads. The rules are in `engine/startup/record_batch.rs`. */
/** Resolves to whether a batch is valid. Rejects if the batch could not be checked. */
export type Check = (batch: Uint8Array) => Promise<boolean>;
/** Starts other threads, which run until `signal` aborts. A promise rejects if its thread does not work. */
export type StartThreads = (signal: AbortSignal) => readonly Promise<Check>[];
export declare class CheckerPool {
  #private;
  constructor(startThreads: StartThreads | undefined);
  /** Starts the threads. Resolves to `true` when the first is ready, or to `false` if none will be. */
  start(): Promise<boolean>;
  /** Resolves to `true` if a thread has found the batch valid. Otherwise the caller must check it. Never rejects. */
  check(batch: Uint8Array): Promise<boolean>;
  /** Ends the threads. */
  close(): void;
}
