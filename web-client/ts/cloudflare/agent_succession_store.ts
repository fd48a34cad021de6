/**
 * Persists which agent a Durable Object runs and which agents it ran before, and deletes the former agents' stores. The
 * rules are in `cloudflare/rules/agent_succession.ts`.
 *
 * An agent cannot continue if its key is stolen, or if its store is lost, full or rolled back. The app then deploys a
 * *successor*: an agent with a new name, key and store in the same object. Its predecessors must never open again, and
 * their stores take up space.
 */
import { deleteStoreBatch } from "../hosts/durable_object/host.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import {
  deletionDueAt,
  type AgentSuccessionRecord,
  EMPTY_AGENT_HISTORY,
  type AgentStoreRef,
  selectAgentStore,
  withOpenedAgent,
  withoutOldestStore,
} from "./rules/agent_succession.js";

const KEY = "conclave.lineage";

export class AgentSuccessionStore {
  readonly #storage: ObjectStorage;

  constructor(storage: ObjectStorage) {
    this.#storage = storage;
  }

  /** The name of the agent that opened most recently. */
  get currentName(): string | undefined {
    return this.#read().current?.name;
  }

  /**
   * Returns the store that the agent `name` should open.
   *
   * @throws `wrong-store` if `name` has been replaced, or is new and `previousNames` omits the current agent.
   */
  selectAgentStore(name: string, previousNames: readonly string[]): AgentStoreRef {
    return selectAgentStore(this.#read(), name, previousNames);
  }

  /** Records that `agent` has opened, and returns whether this was its first time. */
  recordOpened(agent: AgentStoreRef, now: number): boolean {
    const history = this.#read();
    if (history.current?.name === agent.name) return false;
    this.#storage.kv.put(KEY, withOpenedAgent(history, agent, now));
    return true;
  }

  /**
   * When the oldest former agent's store is due for deletion, in milliseconds since the epoch, or `Infinity` if none is
   * left.
   */
  get deletionDueAt(): number {
    return deletionDueAt(this.#read(), this.#storage.sql.databaseSize);
  }

  /** Deletes one batch of data from the oldest former agent's store. */
  deleteNextBatch(): void {
    const history = this.#read();
    const oldest = history.formerStores[0];
    if (oldest && deleteStoreBatch(this.#storage, oldest.prefix) === "gone")
      this.#storage.kv.put(KEY, withoutOldestStore(history));
  }

  #read(): AgentSuccessionRecord {
    return this.#storage.kv.get<AgentSuccessionRecord>(KEY) ?? EMPTY_AGENT_HISTORY;
  }
}
