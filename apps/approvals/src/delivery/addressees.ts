/**
 * An unknown device that writes may belong to a user for whom a request waits. Only the Registry knows the device's user, and a stranger
 * must not cause a lookup. But the device's signed card has the hash of that user's id, the *principal*. So this is the set of the
 * principals of the outbox's destinations. It may also have users for whom nothing waits any more, so it is dropped when it has doubled, and
 * read again from the store.
 */
import type { UserAddress } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import { idOf, isUser, principalOf } from "@conclave/client/extension";
import type { OutboxStore } from "./outbox_store.js";

/** The set may always grow by this many users. So a small outbox is not read again for every few requests. */
const GROWTH_MIN = 256;

/** The users of one pass over the stored entries, and those that were added since that pass began. */
interface Snapshot {
  readonly principals: Set<string>;
  /** Hashed at the next call of `has`. */
  readonly added: Set<UserAddress>;
  /** The most users in both sets together. */
  sizeMax: number;
  /** The pass, which a call of `has` begins. */
  reading?: Promise<void>;
}

export class Addressees {
  readonly #store: OutboxStore;
  /** `undefined` until a call of `has` needs it. A call that has begun keeps its own. */
  #snapshot: Snapshot | undefined;

  constructor(store: OutboxStore) {
    this.#store = store;
  }

  /** Call it after the entry is stored, so that a later pass finds it. */
  add(to: Party): void {
    if (this.#snapshot === undefined || !isUser(to)) return;
    const { principals, added, sizeMax } = this.#snapshot;
    added.add(to);
    if (principals.size + added.size > sizeMax) this.invalidate();
  }

  /** The store may have entries that `add` was not told of. */
  invalidate(): void {
    this.#snapshot = undefined;
  }

  /** @throws if the store fails. */
  async has(principal: string): Promise<boolean> {
    this.#snapshot ??= { principals: new Set(), added: new Set(), sizeMax: Infinity };
    const snapshot = this.#snapshot;
    snapshot.reading ??= this.#read(snapshot).catch((thrown: unknown) => {
      this.invalidate();
      throw thrown;
    });
    await snapshot.reading;
    for (const user of snapshot.added) {
      snapshot.principals.add(await principalOf(idOf(user)));
      snapshot.added.delete(user);
    }
    return snapshot.principals.has(principal);
  }

  async #read(snapshot: Snapshot): Promise<void> {
    for await (const { to } of this.#store.entries.scan("")) if (isUser(to)) snapshot.added.add(to);
    snapshot.sizeMax = 2 * snapshot.added.size + GROWTH_MIN;
  }
}
