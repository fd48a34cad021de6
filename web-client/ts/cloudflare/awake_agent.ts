/**
 * `AwakeAgent` runs one *opening* (the period from waking to going back to sleep) and decides when it ends. Cloudflare
 * bills an object for every second that its endpoint is open, but an agent that closes too early leaves work undone.
 * Start at `#run`.
 *
 * A `MessageServer` handles the messages, `#fireTimers` the app's timers, and a `RecordRunner` its records. After an
 * idle timeout, the agent closes the endpoint and tells the `AlarmSchedule` when to reopen it. Each opening uses a new
 * instance.
 */
import type { ConversationCache } from "../endpoint/conversation_cache.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import type { WebhookTarget } from "../endpoint/push/targets.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { InterruptibleSleep, sleepOrThrow, startTimer } from "../time/timer.js";
import { hasCode } from "../rules/errors.js";
import { errorFields, type LogFields } from "../rules/log/line.js";
import type { UserAddress } from "../rules/types.js";
import { abortable, linkedController } from "../rules/util/abort.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import { Deferred } from "../rules/util/deferred.js";
import { whenSettled } from "../rules/util/when_settled.js";
import type { ClientServices } from "../app/client_services.js";
import { MessageServer } from "../agents/server.js";
import type { MessageHandler } from "../agents/types.js";
import { CrashLoopGuard } from "./crash_loop_guard.js";
import type { ErasureLeftovers } from "./erasure_leftovers.js";
import { HandlerSlots } from "./handler_concurrency_slots.js";
import { MaintenanceRunner } from "./maintenance.js";
import { PendingWebhooks } from "./pending_webhooks.js";
import type { RecordRunner } from "./record_runner.js";
import type { ReplyBudget } from "./reply_budget.js";
import { LimitErrorDeduplicator } from "./rules/limit_errors.js";
import type { AlarmSchedule } from "./alarm_schedule.js";
import { runTimerHandler, type TimerContext } from "./timer_context.js";
import type { Timers } from "./timers.js";
import type { StorageCleanup } from "./storage_cleanup.js";

/**
 * The idle timeout, measured from the last envelope. Other members assume that the agent stays awake for half of this
 * time.
 */
const IDLE_TIMEOUT_MS = 10_000;

/**
 * How long the agent stays open while the deployment is unreachable or is rejecting its requests. Staying open costs
 * money, whereas sleeping until an alarm does not.
 */
const OFFLINE_WAIT_MS_MAX = 60_000;

/**
 * The delay before a failed message is first retried. The agent usually closes in the meantime, and an alarm reopens
 * it.
 */
const FIRST_RETRY_MS = 60_000;

/** The abort reason that `giveWay` uses to close the agent. It does not indicate a failure. */
const GAVE_WAY = /* @__PURE__ */ new Error("the Worker's code was reloaded, or the agent was paused");

/** The endpoint and the other components that exist while the agent is awake. */
export interface AgentComponents {
  readonly endpoint: Endpoint;
  readonly parts: ClientServices;
  readonly webhook: WebhookTarget;
  readonly budget: ReplyBudget;
  readonly storageCleanup: StorageCleanup;
  readonly leftovers: ErasureLeftovers;
  /** Absent if the app's class has no `onRecord`. */
  readonly records: RecordRunner | undefined;
  /** Whether the agent accepts every invitation, that is, whether its `accept` option is `"all"`. */
  readonly admitsAll: boolean;
  /** The maximum number of concurrent calls to the app's `onMessage` and `onTimer`. */
  readonly concurrency: number;
}

/**
 * Returns the endpoint's conversation cache. An endpoint in a Durable Object always has one, because it loads
 * conversations on demand.
 */
const getConversationCache = (endpoint: Endpoint): ConversationCache => endpoint.conversationCache as ConversationCache;

/** The handlers that the app defines in its `AgentObject` subclass. */
export interface AppHandlers {
  readonly onMessage: MessageHandler;
  readonly onTimer: (name: string, context: TimerContext) => Promise<void>;
  /** Returns when the next call of `onRecord` is due, or `Infinity` if there is none. */
  readonly recordsDueAt: () => number;
  /** Reports an error. `ids` identifies what failed, for the log. */
  readonly onError: (error: unknown, ids?: LogFields) => void;
}

/** Reports each limit that the endpoint hits to the app's `onError`, until the endpoint closes. */
async function reportLimitErrors({ endpoint, admitsAll }: AgentComponents, app: AppHandlers): Promise<void> {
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
  readonly #timers: Timers;
  readonly #app: AppHandlers;
  /** Aborted when the agent stops accepting work. If it failed, the error is the abort reason. */
  readonly #closing = new AbortController();
  readonly #webhookFlush = new CoalescingTask(() => this.#flushWebhooks());
  /** The number of operations in progress that keep the agent open. */
  #activeCalls = 0;
  /** The time of the most recent activity: a webhook, a call, maintenance or a message acknowledgement. */
  #lastActiveAt = Date.now();
  #server: MessageServer | undefined;
  /**
   * The concurrency limiter for the app's `onMessage` and `onTimer`. Each call holds a slot until it finishes or times
   * out. Set once the agent is open.
   */
  #slots: HandlerSlots | undefined;
  /** Tracks the calls of `runTask`, which are not limited here. */
  readonly #tasks = new HandlerSlots(Infinity);
  /** The sleep until the earliest timer is due, interrupted whenever the app sets a timer. */
  readonly #timerWait = new InterruptibleSleep();

  constructor(schedule: AlarmSchedule, storage: ObjectStorage, timers: Timers, app: AppHandlers) {
    this.#schedule = schedule;
    this.#storage = storage;
    this.#timers = timers;
    this.#app = app;
  }

  /** Opens the agent with `open`, and runs it in the background until it closes. Must be called only once. */
  start(open: () => Promise<AgentComponents>): void {
    const schedule = this.#schedule;
    schedule.recordOpenAttempt();
    open().then(this.#opening.resolve, this.#opening.reject);
    this.#run()
      .then(
        (dueAt) => schedule.recordClose(Math.min(dueAt, this.#appDueAt())),
        (error: unknown) => {
          if (error === GAVE_WAY) return schedule.recordClose(Date.now());
          schedule.recordFailure(this.#appDueAt());
          this.#app.onError(error);
        },
      )
      .then(this.#ending.resolve, this.#ending.reject);
    this.onWebhook();
  }

  /** Whether the agent has started to close, and so accepts no more work. */
  get isClosing(): boolean {
    return this.#closing.signal.aborted;
  }

  /**
   * Closes the agent once the running handlers and tasks have finished, either to pause it or so that another
   * instance of the Durable Object can open it.
   */
  giveWay(): void {
    const close = (): void => this.#closing.abort(GAVE_WAY);
    if (this.#slots === undefined) close();
    else void Promise.all([this.#slots.drain(), this.#tasks.drain()]).then(close);
  }

  /**
   * Waits up to `ms` for the current `onMessage` calls for messages from `user`. Resolves with whether they finished in
   * time.
   */
  async waitForMessagesOf(user: UserAddress, ms: number): Promise<boolean> {
    const over = new AbortController();
    const ended = Promise.resolve(this.#slots?.waitForSender(user)).then(() => true);
    return Promise.race([ended, sleepOrThrow(ms, over.signal).then(() => false)]).finally(() => over.abort());
  }

  /** Notifies the agent that the app has set a timer, which may now be the earliest. */
  onTimerSet(): void {
    this.#timerWait.interrupt();
  }

  /** Flushes the stored webhooks to the endpoint in the background. */
  onWebhook(): void {
    this.#keepOpenDuring(() => this.#webhookFlush.run()).catch((error: unknown) => this.#closing.abort(error));
  }

  /** Runs `action` once the agent has opened, and keeps the agent open until it finishes. */
  withComponents<T>(action: (opened: AgentComponents) => T | Promise<T>): Promise<T> {
    return this.#keepOpenDuring(async () => {
      const result = await action(await this.#opened);
      this.#schedule.resetCrashBackoff();
      return result;
    });
  }

  /**
   * Runs `task` without a `concurrency` slot, and keeps the agent open until it finishes. The task must end when its
   * signal aborts, and is skipped if the agent is closing. Never rejects, but reports an error with `ids`.
   */
  async runTask(task: (endpoint: Endpoint, closing: AbortSignal) => Promise<void>, ids: LogFields): Promise<void> {
    const closing = this.#closing.signal;
    try {
      await this.#keepOpenDuring(() =>
        this.#tasks.run(closing, async () => task((await this.#opened).endpoint, closing)),
      );
    } catch (error) {
      if (!closing.aborted) this.#app.onError(error, ids);
    }
  }

  /**
   * Runs one time slice of a background job (`maintenance.ts`, `storage_cleanup.ts`), if one is due. Resolves with
   * whether it did. Never rejects.
   */
  async runMaintenance(): Promise<boolean> {
    // Expected: opening the agent or reading the store failed, which `#run` reports.
    const maintenance = await this.#findDueMaintenanceJob().catch(() => undefined);
    if (maintenance === undefined || this.isClosing) return false;
    await this.#keepOpenDuring(() => maintenance.runSlice()).catch((error: unknown) => {
      // Expected: `giveWay` closed the endpoint during this slice, which is repeated the next time the agent opens.
      if (this.#closing.signal.reason !== GAVE_WAY) this.#app.onError(error);
    });
    return true;
  }

  /**
   * Returns the background job that is due, if any, after waiting for pending webhooks to be flushed. Failures to open
   * or subscribe are reported by `#run`.
   */
  async #findDueMaintenanceJob(): Promise<MaintenanceRunner | StorageCleanup | undefined> {
    const { endpoint, webhook, storageCleanup } = await this.#opened;
    // Expected: `enablePush` failed, which `#run` also encounters and reports.
    await Promise.allSettled([this.#webhookFlush.whenIdle(), endpoint.enablePush(webhook)]);
    const maintenance = new MaintenanceRunner(this.#storage, getConversationCache(endpoint));
    const isDue = endpoint.state.connection.state !== "offline" && (await maintenance.dueAt()) <= Date.now();
    if (isDue) return maintenance;
    return storageCleanup.dueAt() <= Date.now() ? storageCleanup : undefined;
  }

  /** Hands over every pending record, and rejects if one fails. */
  flushRecords(): Promise<void> {
    return this.withComponents(({ records }) => records?.flush(this.#closing.signal));
  }

  /** Returns when the app's next timer or record is due. */
  #appDueAt(): number {
    return Math.min(this.#timers.dueAt, this.#app.recordsDueAt());
  }

  async #flushWebhooks(): Promise<void> {
    await new PendingWebhooks(this.#storage).flush(getConversationCache((await this.#opened).endpoint));
  }

  async #keepOpenDuring<T>(work: () => Promise<T>): Promise<T> {
    this.#activeCalls += 1;
    try {
      return await work();
    } finally {
      this.#activeCalls -= 1;
      this.#lastActiveAt = Date.now();
    }
  }

  /**
   * Serves messages and timers until the agent is idle, then closes the endpoint. Returns the time at which the agent
   * must next wake, unless a webhook arrives first.
   */
  async #run(): Promise<number> {
    const closing = this.#closing;
    let opened: AgentComponents | undefined;
    let serving: Promise<void> | undefined;
    let firing: Promise<void> | undefined;
    let watching: Promise<void> | undefined;
    let recording: Promise<void> | undefined;
    try {
      opened = await this.#opened;
      const { endpoint, webhook, storageCleanup, records } = opened;
      watching = records?.watch().catch((error: unknown) => closing.abort(error));
      recording = records
        ?.run(closing.signal, (work) => this.#keepOpenDuring(work), this.#app.onError)
        .catch((error: unknown) => closing.abort(error));
      // Subscribe in the background. `#waitForIdle` repeats the call before closing, and reports any failure.
      endpoint
        .enablePush(webhook)
        .catch((error: unknown) => endpoint.log.debug("webhook not registered", errorFields(error)));
      void reportLimitErrors(opened, this.#app);
      const slots = (this.#slots = new HandlerSlots(opened.concurrency));
      const server = (this.#server = this.#createServer(opened, slots));
      serving = server.run().then(() => {
        if (!closing.signal.aborted) throw new Error("the app has closed the agent's endpoint");
      });
      serving.catch((error: unknown) => closing.abort(error));
      firing = this.#fireTimers(endpoint, slots).catch((error: unknown) => closing.abort(error));
      let isQuiet: boolean;
      do isQuiet = await this.#waitForIdleOrTimeout(opened);
      while (!isQuiet || !this.#isIdle());
      closing.signal.throwIfAborted();
      closing.abort();
      await serving;
      const maintenanceAt = await new MaintenanceRunner(this.#storage, getConversationCache(endpoint)).dueAt();
      return Math.min(maintenanceAt, storageCleanup.dueAt(), await getConversationCache(endpoint).unloadAll());
    } finally {
      closing.abort();
      if (serving !== undefined) await whenSettled(serving);
      await firing;
      await recording;
      await this.#tasks.drain();
      await opened?.endpoint.close();
      await watching;
    }
  }

  #createServer({ parts, budget, concurrency }: AgentComponents, slots: HandlerSlots): MessageServer {
    const guard = new CrashLoopGuard(this.#storage);
    const handler: MessageHandler = (message, context) => {
      const { id, from, signal } = context;
      const onMessage = () => this.#app.onMessage(message, context);
      return slots.run(signal, () => abortable(guard.run(id, onMessage), signal), from);
    };
    return new MessageServer(parts, handler, {
      concurrency,
      signal: this.#closing.signal,
      firstRetryMs: FIRST_RETRY_MS,
      isSuspect: (id) => guard.isSuspect(id),
      replies: budget,
      onError: this.#app.onError,
      onEvent: ({ kind }) => {
        if (kind !== "acknowledged") return;
        this.#schedule.resetCrashBackoff();
        this.#lastActiveAt = Date.now();
      },
    });
  }

  /** Fires timers as they fall due, until the agent closes. Waiting for a timer does not keep the agent open. */
  async #fireTimers(endpoint: Endpoint, slots: HandlerSlots): Promise<void> {
    const closing = this.#closing.signal;
    const handle = async (name: string): Promise<void> => {
      await runTimerHandler(endpoint, closing, (context) => this.#app.onTimer(name, context));
      this.#schedule.resetCrashBackoff();
    };
    const fire = () => this.#timers.fireNext(handle, this.#app.onError);
    while (!closing.aborted) {
      const { dueAt } = this.#timers;
      await this.#timerWait.sleep(dueAt - Date.now(), closing);
      if (dueAt <= Date.now()) await this.#keepOpenDuring(() => slots.run(closing, fire));
    }
  }

  /**
   * Waits for the agent to become idle, like `#waitForIdle`, but resolves with `false` after `OFFLINE_WAIT_MS_MAX`.
   * Throws if the agent is closing, or if by that deadline it is only waiting for a deployment that is unreachable or
   * is throttling it.
   */
  async #waitForIdleOrTimeout(opened: AgentComponents): Promise<boolean> {
    const closing = this.#closing.signal;
    const waiting = linkedController(closing);
    const { signal } = waiting;
    const cancel = startTimer(() => waiting.abort(), OFFLINE_WAIT_MS_MAX);
    try {
      return await abortable(this.#waitForIdle(opened, signal), signal);
    } catch (error) {
      if (!signal.aborted || closing.aborted) throw error;
      const { connection, limits } = opened.endpoint.state;
      if (this.#isWorking() || (connection.state === "online" && limits.length === 0)) return false;
      const why = limits[0] ? `is throttling it (limit ${limits[0].category})` : `is unreachable: ${connection.detail}`;
      throw new Error(`the agent is closing with unfinished work because the deployment ${why}`);
    } finally {
      cancel();
      waiting.abort();
    }
  }

  /**
   * Waits for the idle timeout. Resolves with `true` if no work arrived in the meantime and the webhook is subscribed
   * to every topic.
   */
  async #waitForIdle({ endpoint, webhook }: AgentComponents, signal: AbortSignal): Promise<boolean> {
    await sleepOrThrow(this.#isWorking() ? IDLE_TIMEOUT_MS : this.#lastActiveAt + IDLE_TIMEOUT_MS - Date.now(), signal);
    if (!this.#isIdle()) return false;
    await endpoint.waitUntilIdle({ quietMs: IDLE_TIMEOUT_MS, signal });
    if (!this.#isIdle()) return false;
    // Wait until every topic that the agent reads has a push subscription.
    await endpoint.enablePush(webhook).catch((thrown: unknown) => {
      // The deployment has no capacity to register the webhook at all. That is not fatal, because the periodic sweep
      // (`maintenance.ts`) still finds new envelopes.
      if (!hasCode(thrown, "resource-exhausted")) throw thrown;
      this.#app.onError(thrown);
    });
    return true;
  }

  #isWorking(): boolean {
    return this.#activeCalls > 0 || this.#server?.isBusy === true;
  }

  #isIdle(): boolean {
    return !this.#isWorking() && Date.now() >= this.#lastActiveAt + IDLE_TIMEOUT_MS;
  }
}
