/**
 * An agent cannot go on if its key is stolen, or if its store is lost, full or has gone back in time. The app then deploys a *successor*:
 * an agent with a new name, key and store, in the same object. Its predecessors must never open again, and their stores take up room.
 *
 * So the object stores which agent it runs and which it has run, and deletes the former stores. The rules are in
 * `cloudflare/rules/succession.ts`.
 */
import { shrinkStore } from "../hosts/durable_object/host.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import {
  deletionDueAt,
  type Lineage,
  NO_LINEAGE,
  type NamedStore,
  storeFor,
  withOpened,
  withoutOldestStore,
} from "./rules/succession.js";

const KEY = "conclave.lineage";

export class StoredLineage {
  readonly #storage: ObjectStorage;

  constructor(storage: ObjectStorage) {
    this.#storage = storage;
  }

  /** The name of the agent that has opened last. */
  get currentName(): string | undefined {
    return this.#read().current?.name;
  }

  /** @throws `wrong-store` */
  storeFor(name: string, formerly: readonly string[]): NamedStore {
    return storeFor(this.#read(), name, formerly);
  }

  /** Returns whether the agent has opened for the first time. */
  opened(agent: NamedStore, now: number): boolean {
    const lineage = this.#read();
    if (lineage.current?.name === agent.name) return false;
    this.#storage.kv.put(KEY, withOpened(lineage, agent, now));
    return true;
  }

  /** In milliseconds since the epoch; `Infinity` if no former store is left. */
  get deletionDueAt(): number {
    return deletionDueAt(this.#read(), this.#storage.sql.databaseSize);
  }

  /** Deletes a part of the oldest former store. */
  deleteSome(): void {
    const lineage = this.#read();
    const oldest = lineage.formerStores[0];
    if (oldest && shrinkStore(this.#storage, oldest.prefix) === "gone")
      this.#storage.kv.put(KEY, withoutOldestStore(lineage));
  }

  #read(): Lineage {
    return this.#storage.kv.get<Lineage>(KEY) ?? NO_LINEAGE;
  }
}
