/**
 * Hands over an agent's records, one at a time. Each conversation has a job, which also stores what the app has
 * received of it. Any number can be waiting, and none is ever dropped.
 *
 * `watch` schedules a conversation's job when one of its posts is certified. A reset can lose that event, so the jobs
 * are also *reconciled* with the agent's list of conversations, unless the previous opening closed normally and the
 * last reconciliation was less than a day ago.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { forget } from "../endpoint/forget.js";
import { internalsOf } from "../endpoint/internals.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { checkAgentAddress } from "../rules/addresses.js";
import { hasCode, unavailableError } from "../rules/errors.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import { Semaphore } from "../rules/util/semaphore.js";
import { DAY_MS } from "../rules/util/time.js";
import { deleteAllHeldExports, deleteHeldExport, readHeldExport } from "./held_exports.js";
import { type JobContext, JobQueue } from "./jobs/job_queue.js";
import { IS_PENDING, type Job } from "./jobs/job_table.js";
import { handOverRecord, type RecordHandler } from "./record_attempt.js";
import type { ConversationRecord } from "./record_types.js";
import { filesDueAt } from "./rules/record_files.js";
import { dueAfterPost, NOTHING_RECORDED, recordGapMs, type RecordProgress, retryDelayMs } from "./rules/records.js";

/** A record is failing after about five minutes. */
const LIMITS = { concurrency: 1, jobsMax: Infinity, yieldsAfter: 1, failingAfter: 6 };

/** The `kv` key of the time of the last reconciliation. It is absent while the agent is open, and after a reset. */
const RECONCILED_KEY = "conclave.records-reconciled";

/** How many times the pending records are handed over in one go, because more posts can be certified meanwhile. */
export const FLUSH_ROUNDS_MAX = 3;

const unrecordedError = () => unavailableError("the conversation's latest posts have no record yet");

interface RecordState {
  /** The earliest time to which a post can bring the job forward. */
  readonly notBefore: number;
  /** Whether the conversation has a post that the app has not received. */
  readonly isBehind: boolean;
  readonly progress: RecordProgress;
}

const NO_POSTS: RecordState = { notBefore: 0, isBehind: false, progress: NOTHING_RECORDED };

export class RecordQueue extends JobQueue<RecordState> {
  readonly #storage: ObjectStorage;
  readonly #handle: RecordHandler;
  readonly #turn = new Semaphore(1);
  /** The conversations that have had a post since their running attempt started. */
  readonly #overtaken = new Set<string>();

  constructor(storage: ObjectStorage, handle: RecordHandler) {
    super(storage, "record", LIMITS);
    this.#storage = storage;
    this.#handle = handle;
  }

  /** Whether a closed agent may have a post that the app has not received. */
  get mayBeBehind(): boolean {
    const isBehind = this.table.names(`${IS_PENDING} AND state ->> '$.isBehind' LIMIT 1`).length > 0;
    return isBehind || this.#storage.kv.get(RECONCILED_KEY) === undefined;
  }

  /** Schedules a record for each certified post, until the endpoint closes. */
  async watch(context: JobContext): Promise<void> {
    const { endpoint, keepOpenDuring, fail } = context;
    const { kv } = this.#storage;
    internalsOf(endpoint).beforeForget = (agent) => this.#flushBeforeForget(agent, context);
    let reconciledAt = kv.get<number>(RECONCILED_KEY) ?? 0;
    kv.delete(RECONCILED_KEY);
    // This runs beside the loop, because it waits for a running `onRecord` call.
    const reconciling = new CoalescingTask(() =>
      keepOpenDuring(() => this.#reconcile(context)).catch((error: unknown) => {
        reconciledAt = 0;
        fail(error);
      }),
    );
    const reconcileIfDue = (): void => {
      if (Date.now() < reconciledAt + DAY_MS) return;
      reconciledAt = Date.now();
      void reconciling.run();
    };
    reconcileIfDue();
    for await (const event of endpoint.events()) {
      if (event.kind === "post" && event.stage === "certified") this.#onPost(event.address);
      if (event.kind === "missed") reconciledAt = 0;
      reconcileIfDue();
    }
    await reconciling.whenIdle();
    if (reconciledAt > 0) kv.put(RECONCILED_KEY, reconciledAt);
  }

  /** Hands over every pending record now, and tries each file at least once. Rejects at the first failure. */
  async flush(context: JobContext): Promise<void> {
    await this.#reconcile(context);
    for (const address of this.table.names(IS_PENDING)) await this.#flushOne(address, context);
  }

  /** Deletes every job, because a successor has other conversations. Returns how many were pending. */
  clear(): number {
    const pending = this.table.names(IS_PENDING);
    deleteAllHeldExports(this.#storage.sql);
    this.table.clear();
    return pending.length;
  }

  /** Deletes the jobs of the conversations that the agent has forgotten, such as those of an erased user. */
  async prune(endpoint: Endpoint): Promise<void> {
    if (this.table.names("TRUE LIMIT 1").length > 0) await this.#pruneAndFindBehind(endpoint);
  }

  /** Resolves once no attempt is running for a conversation that has been pruned. */
  async waitForPruned(): Promise<void> {
    for (const [address, attempt] of this.running) if (this.table.get(address) === undefined) await attempt;
  }

  protected slots(): Semaphore {
    return this.#turn;
  }

  protected postponed(job: Job<RecordState>, now: number): Job<RecordState> {
    const state = { ...job.state, notBefore: now + recordGapMs(job.state.progress) };
    return { ...job, dueAt: now + retryDelayMs(job.attempts), state };
  }

  /** Resolves with whether the record left out posts or untried files that existed when the attempt started. */
  protected async perform(job: Job<RecordState>, { endpoint, closing }: JobContext): Promise<boolean> {
    const address = job.name as Address;
    const handle: RecordHandler = (record, context) =>
      this.#handle(record, { ...context, endpoint: this.#endpointDuring(record, endpoint) });
    this.#overtaken.delete(address);
    const source = { endpoint, address, signal: closing };
    const held = readHeldExport(this.#storage.sql, address);
    const { progress, total } = await handOverRecord(source, job.state.progress, job.attempts, held, handle);
    const notBefore = Date.now() + recordGapMs(progress);
    const isBehind = this.#overtaken.delete(address) || progress.posts < total;
    const dueAt = Math.max(isBehind ? 0 : filesDueAt(progress.files), notBefore);
    deleteHeldExport(this.#storage.sql, address);
    if (this.current(job))
      this.table.put({ name: address, dueAt, attempts: 0, state: { notBefore, isBehind, progress } });
    return progress.posts < total || filesDueAt(progress.files) === 0;
  }

  async #flushOne(address: string, context: JobContext): Promise<void> {
    const attemptIfPending = async (): Promise<boolean> => {
      const job = this.table.get(address);
      return (
        job !== undefined && job.dueAt < Infinity && this.attempt(job, (started) => this.perform(started, context))
      );
    };
    while (await this.#turn.run(context.closing, attemptIfPending));
  }

  /** Hands over all that is pending of one conversation, including the posts that are certified meanwhile. */
  async #flushBeforeForget(agent: AgentAddress, context: JobContext): Promise<void> {
    for (let round = 0; round < FLUSH_ROUNDS_MAX; round += 1) {
      if (await this.#hasPostsBeyond(context.endpoint, agent)) this.#onPost(agent);
      await this.#flushOne(agent, context);
      if (!(await this.#hasPostsBeyond(context.endpoint, agent))) return;
    }
    throw unrecordedError();
  }

  /**
   * Returns the endpoint for a call of `onRecord`. Its `forget` cannot wait for another call, because calls run one at
   * a time. It fails instead, and the retry of `record` has the later posts.
   */
  #endpointDuring({ address, posts }: ConversationRecord, endpoint: Endpoint): Endpoint {
    const forgetNow = async (agent: AgentAddress): Promise<void> => {
      const recorded = agent === address ? (posts.at(-1)?.position ?? 0) + 1 : undefined;
      if (await this.#hasPostsBeyond(endpoint, agent, recorded)) throw unrecordedError();
      await forget(internalsOf(endpoint), agent);
    };
    return Object.create(endpoint, { forget: { value: forgetNow } }) as Endpoint;
  }

  /** Returns whether a conversation has more posts than `recorded`, or by default than the app has received. */
  async #hasPostsBeyond(endpoint: Endpoint, agent: AgentAddress, recorded?: number): Promise<boolean> {
    checkAgentAddress(agent);
    const { total } = await endpoint.history(agent, { last: 1 }).catch((error: unknown) => {
      // A damaged conversation cannot be exported, and forgetting it is the way to get rid of it.
      if (!hasCode(error, "corrupt")) throw error;
      this.#delete(agent);
      return { total: 0 };
    });
    return total > (recorded ?? this.table.get(agent)?.state.progress.posts ?? 0);
  }

  #onPost(name: Address): void {
    if (this.running.has(name)) this.#overtaken.add(name);
    const job = this.table.get(name) ?? { name, dueAt: Infinity, attempts: 0, state: NO_POSTS };
    const dueAt = dueAfterPost({ dueAt: job.dueAt, notBefore: job.state.notBefore }, Date.now());
    if (dueAt < job.dueAt || !job.state.isBehind)
      this.schedule({ ...job, dueAt, state: { ...job.state, isBehind: true } });
  }

  #reconcile({ endpoint, closing }: JobContext): Promise<void> {
    return this.#turn.run(closing, async () => {
      // A failing record keeps its backoff, so that one that resets the object cannot do so in a tight loop.
      for (const address of await this.#pruneAndFindBehind(endpoint))
        if (!this.table.get(address)?.attempts) this.#onPost(address);
    });
  }

  /** Deletes the jobs of forgotten conversations, and returns the conversations that have unrecorded posts. */
  async #pruneAndFindBehind(endpoint: Endpoint): Promise<Address[]> {
    const rows = this.table.select<{ name: string; n: number }>("name, state ->> '$.progress.posts' AS n", "TRUE");
    const recorded = new Map(rows.map(({ name, n }) => [name, n]));
    const conversations = await endpoint.conversations();
    const behind = conversations.filter(({ address, posts }) => posts !== (recorded.get(address) ?? 0));
    for (const { address } of conversations) recorded.delete(address);
    for (const address of recorded.keys()) this.#delete(address);
    return behind.map(({ address }) => address);
  }

  #delete(address: string): void {
    deleteHeldExport(this.#storage.sql, address);
    this.table.delete(address);
  }
}
