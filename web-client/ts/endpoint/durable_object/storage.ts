/**
 * The types of the parts of a Durable Object's storage that the package uses. They are declared here so that the package does not
 * depend on Cloudflare's types.
 */
export interface ObjectStorage {
  readonly kv: {
    get<T>(key: string): T | undefined;
    put(key: string, value: unknown): void;
    delete(key: string): unknown;
    list<T>(options: { prefix: string; limit: number }): Iterable<[key: string, value: T]>;
  };
  readonly sql: {
    readonly databaseSize: number;
    /** A blob in a row is an `ArrayBuffer`. */
    exec(statement: string, ...values: unknown[]): { toArray(): Record<string, unknown>[] };
  };
  /** Undoes the writes of `work` if it throws. */
  transactionSync(work: () => void): void;
  /** Replaces the object's one alarm. The write commits with the other writes of its turn. */
  setAlarm(atMs: number): Promise<void>;
}
