/**
 * Hands over an open agent's records, one at a time, as they fall due. Each opening uses a new instance.
 *
 * `watch` queues a conversation when one of its posts is certified. A reset can lose that event, so the queue is also
 * *reconciled* with the agent's list of conversations, unless the previous opening closed normally and the last
 * reconciliation was less than a day ago.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { forget } from "../endpoint/forget.js";
import { internalsOf } from "../endpoint/internals.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { checkAgentAddress } from "../rules/addresses.js";
import { hasCode, unavailableError } from "../rules/errors.js";
import type { LogFields } from "../rules/log/line.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { Semaphore } from "../rules/util/semaphore.js";
import { DAY_MS } from "../rules/util/time.js";
import { InterruptibleSleep, withDeadline } from "../time/timer.js";
import { deleteHeldExports, readHeldExport } from "./held_exports.js";
import { handOverRecord, type RecordHandler } from "./record_attempt.js";
import { RecordQueue } from "./record_queue.js";
import type { ConversationRecord } from "./record_types.js";
import { filesDueAt } from "./rules/record_files.js";
import { recordGapMs, retryDelayMs } from "./rules/records.js";

/** The `kv` key of the time of the last reconciliation. It is absent while the agent is open, and after a reset. */
const RECONCILED_KEY = "conclave.records-reconciled";

/** How many times the pending records are handed over in one go, because more posts can be certified meanwhile. */
export const FLUSH_ROUNDS_MAX = 3;

const unrecordedError = () => unavailableError("the conversation's latest posts have no record yet");

/** Returns whether a closed agent may have a record to hand over. */
export const mayHavePendingRecords = (storage: ObjectStorage): boolean =>
  storage.kv.get(RECONCILED_KEY) === undefined || new RecordQueue(storage).dueAt < Infinity;

/** Deletes the rows of the conversations that the agent has forgotten, such as those of an erased user. */
export async function pruneRecords(queue: RecordQueue, endpoint: Endpoint): Promise<void> {
  const forgotten = queue.recordedCounts();
  if (forgotten.size === 0) return;
  for (const { address } of await endpoint.conversations()) forgotten.delete(address);
  for (const address of forgotten.keys()) queue.delete(address);
}

export class RecordRunner {
  readonly #kv: ObjectStorage["kv"];
  readonly #sql: ObjectStorage["sql"];
  readonly #queue: RecordQueue;
  readonly #endpoint: Endpoint;
  readonly #handle: RecordHandler;
  readonly #turn = new Semaphore(1);
  readonly #wait = new InterruptibleSleep();
  #reconciledAt: number;
  /** The attempt in progress, and whether its conversation has had a post since it started. */
  #current: { readonly address: Address; hasNewPost: boolean } | undefined;

  constructor(storage: ObjectStorage, endpoint: Endpoint, handle: RecordHandler) {
    this.#kv = storage.kv;
    this.#sql = storage.sql;
    this.#queue = new RecordQueue(storage);
    this.#endpoint = endpoint;
    this.#handle = (record, context) => handle(record, { ...context, endpoint: this.#endpointDuring(record) });
    this.#reconciledAt = this.#kv.get<number>(RECONCILED_KEY) ?? 0;
    this.#kv.delete(RECONCILED_KEY);
  }

  /**
   * Waits up to `ms` for the attempt in progress, if its conversation has been pruned since it started. Resolves with
   * whether no such attempt is left.
   */
  async waitForForgotten(ms: number): Promise<boolean> {
    if (this.#current === undefined || this.#queue.read(this.#current.address) !== undefined) return true;
    const ended = withDeadline({ ms }, undefined, (signal) => this.#turn.run(signal, async () => true));
    // Expected: the deadline has passed.
    return ended.catch(() => false);
  }

  /** Queues a record for each certified post, until the endpoint closes. */
  async watch(): Promise<void> {
    for await (const event of this.#endpoint.events()) {
      if (event.kind === "post" && event.stage === "certified") this.#onPost(event.address);
      if (event.kind !== "missed") continue;
      this.#reconciledAt = 0;
      this.#wait.interrupt();
    }
    if (this.#reconciledAt > 0) this.#kv.put(RECONCILED_KEY, this.#reconciledAt);
  }

  /** Hands over records until `closing` aborts. Waiting for one to fall due does not keep the agent open. */
  async run(
    closing: AbortSignal,
    keepOpenDuring: (work: () => Promise<unknown>) => Promise<unknown>,
    onError: (error: unknown, ids: LogFields) => void,
  ): Promise<void> {
    internalsOf(this.#endpoint).beforeForget = (agent) => this.#flushBeforeForget(agent, closing);
    while (!closing.aborted) {
      if (this.#needsReconciling()) await keepOpenDuring(() => this.#turn.run(closing, () => this.#reconcile()));
      const address = this.#queue.nextDue(Date.now());
      if (address === undefined) {
        if (!this.#needsReconciling()) await this.#wait.sleep(this.#queue.dueAt - Date.now(), closing);
        continue;
      }
      await keepOpenDuring(() => this.#attempt(address, closing)).catch((error: unknown) => {
        // Expected: closing aborted the attempt, which is repeated when the agent next opens.
        if (!closing.aborted) onError(error, { record: address });
      });
    }
  }

  /**
   * Hands over every pending record without waiting for it to fall due. Each file has been tried at least once
   * afterwards. Rejects at the first record that fails.
   */
  async flush(signal: AbortSignal): Promise<void> {
    await this.#turn.run(signal, () => this.#reconcile());
    for (const address of this.#queue.pending()) while (await this.#attempt(address, signal));
  }

  /** Hands over all that is pending of one conversation, including the posts that are certified meanwhile. */
  async #flushBeforeForget(agent: AgentAddress, signal: AbortSignal): Promise<void> {
    for (let round = 0; round < FLUSH_ROUNDS_MAX; round += 1) {
      if (await this.#hasPostsBeyond(agent)) this.#onPost(agent);
      while (await this.#attempt(agent, signal));
      if (!(await this.#hasPostsBeyond(agent))) return;
    }
    throw unrecordedError();
  }

  /**
   * Returns the endpoint for a call of `onRecord`. Its `forget` cannot wait for another call, because calls run one at
   * a time. It fails instead, and the retry of `record` has the later posts.
   */
  #endpointDuring({ address, posts }: ConversationRecord): Endpoint {
    const forgetNow = async (agent: AgentAddress): Promise<void> => {
      const recorded = agent === address ? (posts.at(-1)?.position ?? 0) + 1 : undefined;
      if (await this.#hasPostsBeyond(agent, recorded)) throw unrecordedError();
      await forget(internalsOf(this.#endpoint), agent);
    };
    return Object.create(this.#endpoint, { forget: { value: forgetNow } }) as Endpoint;
  }

  /** Returns whether a conversation has more posts than `recorded`, or by default than the app has received. */
  async #hasPostsBeyond(agent: AgentAddress, recorded?: number): Promise<boolean> {
    checkAgentAddress(agent);
    const { total } = await this.#endpoint.history(agent, { last: 1 }).catch((error: unknown) => {
      // A damaged conversation cannot be exported, and forgetting it is the way to get rid of it.
      if (!hasCode(error, "corrupt")) throw error;
      this.#queue.delete(agent);
      return { total: 0 };
    });
    return total > (recorded ?? this.#queue.read(agent)?.progress.posts ?? 0);
  }

  #onPost(address: Address): void {
    if (this.#current?.address === address) this.#current.hasNewPost = true;
    this.#queue.onPost(address, Date.now());
    this.#wait.interrupt();
  }

  #needsReconciling(): boolean {
    return Date.now() - this.#reconciledAt >= DAY_MS;
  }

  async #reconcile(): Promise<void> {
    this.#reconciledAt = Date.now();
    try {
      const recorded = this.#queue.recordedCounts();
      for (const { address, posts } of await this.#endpoint.conversations()) {
        const isBehind = posts !== (recorded.get(address) ?? 0);
        // A failing record keeps its backoff, so that one that resets the object cannot do so in a tight loop.
        if (isBehind && (this.#queue.read(address)?.attempts ?? 0) === 0) this.#onPost(address);
        recorded.delete(address);
      }
      for (const address of recorded.keys()) this.#queue.delete(address);
    } catch (error) {
      this.#reconciledAt = 0;
      throw error;
    }
  }

  /** Makes one attempt. Resolves with whether it left out posts or untried files that existed when it started. */
  #attempt(address: Address, signal: AbortSignal): Promise<boolean> {
    return this.#turn.run(signal, async () => {
      const queue = this.#queue;
      const row = queue.read(address);
      if (row === undefined || row.dueAt === Infinity) return false;
      const attempts = row.attempts + 1;
      const backOff = () => {
        const now = Date.now();
        queue.update(address, {
          attempts,
          dueAt: now + retryDelayMs(attempts),
          notBefore: now + recordGapMs(row.progress),
        });
      };
      // Record the attempt as failed before it starts, so that backoff also applies if it resets the object.
      backOff();
      const current = (this.#current = { address, hasNewPost: false });
      try {
        const source = { endpoint: this.#endpoint, address, signal };
        const { progress, total } = await handOverRecord(source, row, readHeldExport(this.#sql, address), this.#handle);
        const notBefore = Date.now() + recordGapMs(progress);
        const isBehind = current.hasNewPost || progress.posts < total;
        const dueAt = Math.max(isBehind ? 0 : filesDueAt(progress.files), notBefore);
        deleteHeldExports(this.#sql, address);
        queue.update(address, { attempts: 0, dueAt, notBefore, isBehind, progress });
        return progress.posts < total || filesDueAt(progress.files) === 0;
      } catch (error) {
        backOff();
        throw error;
      } finally {
        this.#current = undefined;
        this.#wait.interrupt();
      }
    });
  }
}
