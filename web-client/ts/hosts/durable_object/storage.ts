/**
 * Types for the subset of the Durable Object storage API that this package uses. They are declared here so that the
 * package does not depend on Cloudflare's types.
 */
export interface ObjectStorage {
  readonly kv: {
    /** Returns the value stored under `key`, or `undefined` if there is none. */
    get<T>(key: string): T | undefined;
    /** Stores a copy of `value` under `key`. */
    put(key: string, value: unknown): void;
    /** Deletes the value stored under `key`, if any. */
    delete(key: string): unknown;
    /** Returns the entries whose keys start with `prefix`, in key order, up to `limit` if there is one. */
    list<T>(options: { prefix: string; limit?: number }): Iterable<[key: string, value: T]>;
  };
  readonly sql: {
    readonly databaseSize: number;
    /** Runs one SQL statement. */
    exec(
      statement: string,
      ...values: unknown[]
    ): {
      /** Returns the result rows. Blobs are returned as `ArrayBuffer`s. */
      toArray(): Record<string, unknown>[];
    };
  };
  /** Runs `work` in a transaction, and rolls back its writes if it throws. */
  transactionSync(work: () => void): void;
  /** Resolves with the time of the scheduled alarm, or with `null` if none is set or the alarm handler is running. */
  getAlarm(): Promise<number | null>;
  /**
   * Sets the object's only alarm, replacing any previous one. It is committed together with the other writes of the
   * same event loop turn.
   */
  setAlarm(atMs: number): Promise<void>;
  /** Deletes the alarm, if there is one. */
  deleteAlarm(): Promise<void>;
}
