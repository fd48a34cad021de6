/**
 * An unknown device that writes may belong to a user for whom a request waits. Only the Registry knows the device's user, and a stranger
 * must not cause a lookup. But the device's signed card has the hash of that user's id, the *principal*. So this is the set of the
 * principals of the outbox's destinations. It may also have users for whom nothing waits any more.
 */
import type { UserAddress } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import { idOf, isUser, principalOf } from "@conclave/client/extension";
import type { OutboxStore } from "./outbox_store.js";

export class Addressees {
  readonly #store: OutboxStore;
  readonly #principals = new Set<string>();
  /** Hashed at the next call of `has`. */
  readonly #added = new Set<UserAddress>();
  /** The one pass over the stored entries, which a call of `has` begins. */
  #reading: Promise<void> | undefined;

  constructor(store: OutboxStore) {
    this.#store = store;
  }

  add(to: Party): void {
    if (isUser(to)) this.#added.add(to);
  }

  /** The store may have entries that `add` was not told of. */
  invalidate(): void {
    this.#reading = undefined;
  }

  /** @throws if the store fails. */
  async has(principal: string): Promise<boolean> {
    this.#reading ??= this.#read().catch((thrown: unknown) => {
      this.invalidate();
      throw thrown;
    });
    await this.#reading;
    for (const user of this.#added) {
      this.#principals.add(await principalOf(idOf(user)));
      this.#added.delete(user);
    }
    return this.#principals.has(principal);
  }

  async #read(): Promise<void> {
    for await (const { to } of this.#store.entries.scan("")) this.add(to);
  }
}
