/**
 * The types of the parts of a Durable Object's storage that the package uses. They are declared here so that the package does not
 * depend on Cloudflare's types.
 */
export interface ObjectStorage {
  readonly kv: {
    /** Returns `undefined` if the key has no value. */
    get<T>(key: string): T | undefined;
    /** Stores a copy of the value. */
    put(key: string, value: unknown): void;
    /** Deletes the value, if there is one. */
    delete(key: string): unknown;
    /** Returns the first values whose keys begin with `prefix`, in the order of the keys. */
    list<T>(options: { prefix: string; limit: number }): Iterable<[key: string, value: T]>;
  };
  readonly sql: {
    readonly databaseSize: number;
    /** Runs one statement. */
    exec(
      statement: string,
      ...values: unknown[]
    ): {
      /** Returns the rows. A blob in a row is an `ArrayBuffer`. */
      toArray(): Record<string, unknown>[];
    };
  };
  /** Undoes the writes of `work` if it throws. */
  transactionSync(work: () => void): void;
  /** The alarm's time. It is `null` if there is none, and while its handler runs. */
  getAlarm(): Promise<number | null>;
  /** Replaces the object's one alarm. The write commits with the other writes of its turn. */
  setAlarm(atMs: number): Promise<void>;
  /** Deletes the alarm, if there is one. */
  deleteAlarm(): Promise<void>;
}
