/**
 * `AwakeAgent` runs one *opening*, the period from waking to going back to sleep. Each opening uses a new instance.
 * Start at `#run`.
 *
 * While the agent is open, a `MessageServer` handles its messages, and a `JobQueue` each kind of job. Once the
 * `IdleMonitor` finds no more work, the agent closes the endpoint and tells the `AlarmSchedule` when to reopen it.
 */
import { MessageServer } from "../agents/server.js";
import type { MessageHandler } from "../agents/types.js";
import type { ConversationCache } from "../endpoint/conversation_cache.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { WebhookTarget } from "../endpoint/push/targets.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { errorFields, type LogFields } from "../rules/log/line.js";
import { abortable } from "../rules/util/abort.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import { Deferred } from "../rules/util/deferred.js";
import type { AlarmSchedule } from "./alarm_schedule.js";
import { CrashLoopGuard } from "./crash_loop_guard.js";
import { HandlerSlots } from "./handler_concurrency_slots.js";
import { IdleMonitor } from "./idle_monitor.js";
import type { JobContext, JobQueue } from "./jobs/job_queue.js";
import { type BackgroundJob, findDueJob, MaintenanceRunner } from "./maintenance.js";
import { PendingWebhooks } from "./pending_webhooks.js";
import type { RecordQueue } from "./record_queue.js";
import { ReplyBudget } from "./reply_budget.js";
import { LimitErrorDeduplicator } from "./rules/limit_errors.js";
import { StorageCleanup } from "./storage_cleanup.js";

/** The delay before a failed message is first retried. The agent usually sleeps in the meantime. */
const FIRST_RETRY_MS = 60_000;

/** The endpoint that an `AgentObject` has opened, and the options that apply until it closes. */
export interface OpenedEndpoint {
  readonly endpoint: Endpoint;
  readonly webhook: WebhookTarget;
  /** Whether the agent accepts every invitation, that is, whether its `accept` option is `"all"`. */
  readonly admitsAll: boolean;
  readonly concurrency: number;
}

/** The work that the app's `AgentObject` subclass defines. */
export interface AppWork {
  readonly onMessage: MessageHandler;
  /** Returns the queues of the kinds of job that the class handles. */
  readonly queues: () => Pick<JobQueue, "dueAt" | "run">[];
  /** Absent if the class has no `onRecord`. */
  readonly records: RecordQueue | undefined;
  readonly onError: (error: unknown, ids?: LogFields) => void;
}

/** The components that exist while the agent is open. */
export interface AgentComponents extends OpenedEndpoint, JobContext {
  readonly cache: ConversationCache;
  readonly slots: { readonly handlers: HandlerSlots; readonly background: HandlerSlots };
  readonly server: MessageServer;
  readonly maintenance: MaintenanceRunner;
  readonly storageCleanup: StorageCleanup;
}

/** The abort reason that `giveWay` uses to close the agent. It does not indicate a failure. */
const GAVE_WAY = /* @__PURE__ */ new Error("the Worker's code was reloaded, or the agent was paused");

/** Reports each limit that the endpoint hits to the app's `onError`, until the endpoint closes. */
async function reportLimitErrors({ endpoint, admitsAll }: AgentComponents, app: AppWork): Promise<void> {
  const reports = new LimitErrorDeduplicator(admitsAll);
  for await (const event of endpoint.events()) {
    const error = reports.errorToReport(event, Date.now());
    if (error !== undefined) app.onError(error);
  }
}

export class AwakeAgent {
  readonly #opening = new Deferred<AgentComponents>();
  readonly #opened = this.#opening.promise;
  readonly #ending = new Deferred();
  /** Resolves when the endpoint is closed and the next alarm is set. */
  readonly closed = this.#ending.promise;
  readonly #schedule: AlarmSchedule;
  readonly #storage: ObjectStorage;
  readonly #app: AppWork;
  readonly #idle: IdleMonitor;
  readonly #webhookFlush = new CoalescingTask(() => this.#flushWebhooks());
  /** Aborts when the agent stops accepting work, with an error, `GAVE_WAY`, or no reason if the agent is idle. */
  readonly #closing = new AbortController();
  readonly #startClosing = (reason?: unknown): void => this.#closing.abort(reason);
  /** The result of `#opened`, for the code that cannot wait for it. */
  #components: AgentComponents | undefined;

  constructor(schedule: AlarmSchedule, storage: ObjectStorage, app: AppWork) {
    this.#schedule = schedule;
    this.#storage = storage;
    this.#app = app;
    this.#idle = new IdleMonitor(() => this.#components?.server.isBusy === true, app.onError);
  }

  /** Opens the agent with `open`, and runs it in the background until it closes. Must be called only once. */
  start(open: () => Promise<OpenedEndpoint>): void {
    const schedule = this.#schedule;
    schedule.recordOpenAttempt();
    this.#run()
      .then(
        (dueAt) => schedule.recordClose(Math.min(dueAt, this.#jobsDueAt())),
        (error: unknown) => {
          if (error === GAVE_WAY) return schedule.recordClose(Date.now());
          schedule.recordFailure(this.#jobsDueAt());
          this.#app.onError(error);
        },
      )
      .then(this.#ending.resolve, this.#ending.reject);
    open()
      .then((opened) => (this.#components = this.#createComponents(opened)))
      .then(this.#opening.resolve, this.#opening.reject);
    this.onWebhook();
  }

  /** Whether the agent has started to close, and so accepts no more work. */
  get isClosing(): boolean {
    return this.#closing.signal.aborted;
  }

  /**
   * Closes the agent once the running handlers and actions have finished, either to pause it or so that another
   * instance of the Durable Object can open it.
   */
  giveWay(): void {
    if (this.#components === undefined) return this.#startClosing(GAVE_WAY);
    const { handlers, background } = this.#components.slots;
    void Promise.all([handlers.drain(), background.drain()]).then(() => this.#startClosing(GAVE_WAY));
  }

  /** Flushes the stored webhooks to the endpoint in the background. */
  onWebhook(): void {
    this.#idle.keepOpenDuring(() => this.#webhookFlush.run()).catch(this.#startClosing);
  }

  /** Runs `action` once the agent has opened, and keeps the agent open until it finishes. */
  withComponents<T>(action: (opened: AgentComponents) => T | Promise<T>): Promise<T> {
    return this.#idle.keepOpenDuring(async () => {
      const result = await action(await this.#opened);
      this.#schedule.resetCrashBackoff();
      return result;
    });
  }

  /**
   * Runs one time slice of a background job (`maintenance.ts`, `storage_cleanup.ts`), if one is due. Resolves with
   * whether it did. Never rejects.
   */
  async runMaintenance(): Promise<boolean> {
    // Expected: opening the agent or reading the store failed, which `#run` reports.
    const job = await this.#findDueJob().catch(() => undefined);
    if (job === undefined || this.isClosing) return false;
    try {
      await this.#idle.keepOpenDuring(() => job.runSlice());
    } catch (error) {
      // Expected: `giveWay` closed the endpoint during this slice, which is repeated the next time the agent opens.
      if (this.#closing.signal.reason !== GAVE_WAY) this.#app.onError(error);
    }
    return true;
  }

  /**
   * Returns the background job that is due, if any, after waiting for pending webhooks to be flushed. Failures to open
   * or subscribe are reported by `#run`.
   */
  async #findDueJob(): Promise<BackgroundJob | undefined> {
    const { endpoint, webhook, maintenance, storageCleanup } = await this.#opened;
    // Expected: `enablePush` failed, which `#run` also encounters and reports.
    await Promise.allSettled([this.#webhookFlush.whenIdle(), endpoint.enablePush(webhook)]);
    const isOffline = endpoint.state.connection.state === "offline";
    return findDueJob(isOffline ? [storageCleanup] : [maintenance, storageCleanup]);
  }

  #jobsDueAt(): number {
    try {
      return Math.min(...this.#app.queues().map(({ dueAt }) => dueAt));
    } catch {
      // Expected: the jobs cannot be read, which running them reports.
      return Infinity;
    }
  }

  async #flushWebhooks(): Promise<void> {
    const { cache } = await this.#opened;
    await new PendingWebhooks(this.#storage).flush(cache);
  }

  /**
   * Serves messages and jobs until the agent is idle, then closes the endpoint. Returns the time at which the agent
   * must next wake, unless a webhook arrives first.
   */
  async #run(): Promise<number> {
    const closing = this.#closing.signal;
    this.#opened.catch(this.#startClosing);
    // This continues before any call from the app, so that `forget` already hands over the pending records.
    const opened = await this.#opened;
    const { endpoint, cache, webhook, server, maintenance, storageCleanup } = opened;
    const watching = this.#app.records?.watch(opened).catch(this.#startClosing);
    const serving = server.run();
    // The server ends by itself only if the endpoint closes. Otherwise the agent is already closing.
    const onServerEnd = () => this.#startClosing(new Error("the app has closed the agent's endpoint"));
    const loops = [serving.then(onServerEnd), ...this.#app.queues().map((queue) => queue.run(opened))];
    const working = Promise.all(loops.map((loop) => loop.catch(this.#startClosing)));
    void reportLimitErrors(opened, this.#app);
    try {
      // Subscribe in the background. `waitForQuiet` repeats the call before closing, and reports any failure.
      endpoint
        .enablePush(webhook)
        .catch((error: unknown) => internalsOf(endpoint).log.debug("webhook not registered", errorFields(error)));

      // There must be no `await` between the last check of `isIdle` and closing, or work could arrive in between.
      let isQuiet: boolean;
      do isQuiet = await this.#idle.waitForQuiet(endpoint, webhook, closing);
      while (!isQuiet || !this.#idle.isIdle);
      closing.throwIfAborted();
      this.#startClosing();

      await Promise.all([serving, working]);
      return Math.min(await maintenance.dueAt(), storageCleanup.dueAt(), await cache.unloadAll());
    } finally {
      this.#startClosing();
      await working;
      await endpoint.close();
      await watching;
    }
  }

  #createComponents(opened: OpenedEndpoint): AgentComponents {
    const { endpoint, concurrency } = opened;
    const { onMessage, onError } = this.#app;
    const closing = this.#closing.signal;
    const slots = { handlers: new HandlerSlots(concurrency), background: new HandlerSlots(Infinity) };
    const guard = new CrashLoopGuard(this.#storage);
    const onSuccess = () => this.#schedule.resetCrashBackoff();
    const handler: MessageHandler = (message, context) => {
      const { id, from, signal } = context;
      const call = () => guard.run(id, () => onMessage(message, context));
      return slots.handlers.run(signal, () => abortable(call(), signal), from);
    };
    const server = new MessageServer(endpoint, handler, {
      concurrency,
      signal: closing,
      firstRetryMs: FIRST_RETRY_MS,
      isSuspect: (id) => guard.isSuspect(id),
      replies: new ReplyBudget(this.#storage),
      onError,
      onEvent: ({ kind }) => {
        if (kind !== "acknowledged") return;
        onSuccess();
        this.#idle.recordActivity();
      },
    });
    const { clock, conversationCache } = internalsOf(endpoint);
    // An endpoint in a Durable Object always has a cache, because it loads conversations on demand.
    const cache = conversationCache as ConversationCache;
    const maintenance = new MaintenanceRunner(this.#storage, cache);
    const storageCleanup = new StorageCleanup(this.#storage, clock, onError);
    const keepOpenDuring = (work: () => Promise<void>) => this.#idle.keepOpenDuring(work);
    const context = { closing, slots, keepOpenDuring, fail: this.#startClosing, onSuccess, onError };
    return { ...opened, ...context, cache, server, maintenance, storageCleanup };
  }
}
