/** A write to the store that has no {@link EndpointEvent}. */
export type StoreChange =
  | {
      readonly kind: "note";
      readonly key: string;
    }
  /** `id` is that of the {@link Delivery}. */
  | {
      readonly kind: "acknowledgment";
      readonly id: string;
    }
  /** An agent was accepted, admitted, blocked or unblocked. */
  | {
      readonly kind: "contacts";
    }
  /** The store has a new owner, and changes may have been missed. Read everything again. */
  | {
      readonly kind: "unknown";
    };
/**
 * JSON values under text keys, in the agent's store. All tabs see the same notes, and no other agent sees them. A write is on disk
 * when it resolves. Notes move with the agent, and `Endpoint.reset` deletes them.
 *
 * A key has 1 to 1,024 characters, and a value at most 131,072 as JSON. All notes together may have 256 MiB. This package uses the
 * keys that begin with `threads/`, `users/` and `approvals/`.
 *
 * Every method throws {@link StoreError}, or {@link HistoryError} for an invalid key or value and if the endpoint is closed.
 */
export interface Notes {
  /** Returns `undefined` if the key has no note. Nothing checks that the value is a `T`. */
  get<T = unknown>(key: string): Promise<T | undefined>;
  /** Stores a value as `JSON.stringify` writes it, in place of any other. */
  put(key: string, value: unknown): Promise<void>;
  /** Deletes the note, if there is one. */
  delete(key: string): Promise<void>;
  /** Stores the value unless the key has one, in one step. Resolves with the value that the key has afterwards. */
  putIfAbsent<T>(key: string, value: T): Promise<T>;
  /**
   * Replaces a value with the result of `change`, in one step, and resolves with that result. `undefined` stands for no note.
   * `change` runs again if another writer came first. If the store's owner dies during the write, it may also run on its own result.
   */
  update<T>(key: string, change: (current: T | undefined) => T | undefined): Promise<T | undefined>;
  /** Returns the notes whose keys begin with `prefix`, in the order of the keys. */
  list<T = unknown>(prefix: string): Promise<[key: string, value: T][]>;
}
