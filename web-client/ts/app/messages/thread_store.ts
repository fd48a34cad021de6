/**
 * The repository of the threads' signed messages, on `Endpoint.values`. Start at `ThreadStore.change`.
 *
 * Every commit compares and swaps the thread's record, so tabs can store the same message at once, and it is stored once.
 */
import type { Endpoint, Values } from "../../endpoint/index.js";
import { partyOf } from "../../rules/addresses.js";
import { hashOf } from "../../rules/approvals/check.js";
import type { ThreadName } from "../../rules/content/message.js";
import { keysOf, RECORDS } from "../../rules/messages/keys.js";
import { payloadIn } from "../../rules/messages/message.js";
import {
  type Absent,
  type Arrival,
  isOldFor,
  newThread,
  type StoredMessage,
  type StoredThread,
  withMessage,
} from "../../rules/messages/stored.js";
import type { AgentAddress } from "../../rules/types.js";
import { type Device, isListed } from "../../rules/users/device_list.js";
import { KeyedQueue } from "../../rules/util/keyed_queue.js";
import { sortable } from "../../rules/util/time.js";
import { devicesOf } from "./members.js";

/** Makes a negative index sort too. */
const INDEX_OFFSET = 1e14;
const keyAt = (id: string, index: number): string => keysOf(id).messages + sortable(index + INDEX_OFFSET);

/** Collects the writes of one commit. It reads its own writes. */
export class Transaction {
  thread: StoredThread;
  /** `undefined` deletes. */
  readonly writes = new Map<string, unknown>();
  readonly #endpoint: Endpoint;

  constructor(endpoint: Endpoint, thread: StoredThread) {
    this.#endpoint = endpoint;
    this.thread = thread;
  }

  indexOf(hash: string): Promise<number | Absent | undefined> {
    return this.#get(keysOf(this.thread.id).indexes + hash);
  }

  async find(hash: string): Promise<StoredMessage | undefined> {
    const index = await this.indexOf(hash);
    return typeof index === "number" ? this.#get(keyAt(this.thread.id, index)) : undefined;
  }

  /** Adds a message that the thread does not have. Its unknown parents will be wanted from `asked`, if there is one. */
  async add(arrival: Arrival, isOld: boolean, asked?: AgentAddress): Promise<StoredMessage> {
    const endpoint = this.#endpoint;
    const { indexes, wanted } = keysOf(this.thread.id);
    const unknown: string[] = [];
    for (const parent of payloadIn(arrival.content).parents) {
      const index = await this.indexOf(parent);
      if (index === undefined) unknown.push(parent);
      // Whatever time it claims, it follows a live message, and must not hide on an old page.
      if (typeof index === "number" && index >= 0) isOld = false;
    }
    const absent = (await this.indexOf(arrival.hash)) as Absent | undefined;
    const links = { isNamed: absent !== undefined, unknown };
    const isDue = (device: Device): boolean =>
      isListed(device) && (device.agent === arrival.agent || !isOldFor(arrival, device.registeredAt));
    const listed = isOld ? [] : await devicesOf(endpoint, this.thread.name.members, isDue);
    const facts = { own: partyOf(endpoint), now: endpoint.now(), isOld, links, listed };
    const message = this.put(withMessage(this.thread, { ...arrival, ...absent }, facts));
    for (const parent of unknown) this.writes.set(indexes + parent, { namedAt: message.index } satisfies Absent);
    if (asked !== undefined) for (const parent of unknown) this.writes.set(wanted + parent, asked);
    if (links.isNamed) this.writes.set(wanted + arrival.hash, undefined);
    this.writes.set(indexes + arrival.hash, message.index);
    return message;
  }

  put([thread, message]: readonly [StoredThread, StoredMessage]): StoredMessage {
    this.thread = thread;
    this.writes.set(keyAt(thread.id, message.index), message);
    return message;
  }

  delete(thread: StoredThread, { index, hash }: StoredMessage): void {
    this.thread = thread;
    this.writes.set(keyAt(thread.id, index), undefined).set(keysOf(thread.id).indexes + hash, undefined);
  }

  async #get<T>(key: string): Promise<T | undefined> {
    return this.writes.has(key) ? (this.writes.get(key) as T) : this.#endpoint.values.get<T>(key);
  }
}

export class ThreadStore {
  readonly #endpoint: Endpoint;
  readonly #values: Values;
  /** Saves the retries that the commits of one tab would cause each other. */
  readonly #commits = new KeyedQueue<string>();

  /** Use `endpoint.part(ThreadStore)`. */
  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
    this.#values = endpoint.values;
  }

  get(id: string): Promise<StoredThread | undefined> {
    return this.#values.get(RECORDS + id);
  }

  async all(): Promise<StoredThread[]> {
    return (await this.#values.list<StoredThread>(RECORDS)).map(([, thread]) => thread);
  }

  async find(id: string, hash: string): Promise<StoredMessage | undefined> {
    const index = await this.#values.get<number | Absent>(keysOf(id).indexes + hash);
    return typeof index === "number" ? this.at(id, index) : undefined;
  }

  at(id: string, index: number): Promise<StoredMessage | undefined> {
    return this.#values.get(keyAt(id, index));
  }

  /** The messages from index `start` to before `end`. */
  async range(id: string, start: number, end: number): Promise<StoredMessage[]> {
    const messages: StoredMessage[] = [];
    if (start >= end) return messages;
    const rows = this.#values.scan<StoredMessage>(keysOf(id).messages, keyAt(id, start - 1), end - start);
    for await (const [, message] of rows) {
      if (message.index < end) messages.push(message);
      if (message.index >= end - 1) break;
    }
    return messages;
  }

  /** The hashes of the stored messages, or of those that are named and absent. */
  async hashes(id: string, which: "stored" | "absent" = "stored"): Promise<string[]> {
    const { indexes } = keysOf(id);
    const all = await this.#values.list<number | Absent>(indexes);
    return all.flatMap(([key, index]) =>
      (typeof index === "number") === (which === "stored") ? [key.slice(indexes.length)] : [],
    );
  }

  /**
   * Commits what `work` writes, if it writes anything. `work` runs again if another tab came first, and perhaps on its own result.
   *
   * @param invitedBy For a thread that is not stored yet.
   */
  async change<T>(name: ThreadName, work: (commit: Transaction) => Promise<T>, invitedBy?: AgentAddress): Promise<T> {
    const id = await hashOf(name);
    let result!: T;
    const attempt = async (stored: StoredThread = newThread(id, name, invitedBy)) => {
      const commit = new Transaction(this.#endpoint, stored);
      result = await work(commit);
      if (commit.thread === stored && commit.writes.size === 0) return undefined;
      return { value: { ...commit.thread, revision: stored.revision + 1 }, others: commit.writes };
    };
    await this.#commits.run(id, () => this.#values.transact(RECORDS + id, attempt));
    return result;
  }
}
