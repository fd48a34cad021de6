/**
 * `AwakeAgent` runs one *opening*, the period from waking to going back to sleep. Each opening uses a new instance.
 * Start at `State` and `#run`.
 *
 * While the agent is open, a `HandlerRunner` handles its messages and timers, and a `RecordRunner` its records. Once
 * the `IdleMonitor` finds no more work, the agent closes the endpoint and tells the `AlarmSchedule` when to reopen it.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { sleepOrThrow } from "../time/timer.js";
import { errorFields, type LogFields } from "../rules/log/line.js";
import type { UserAddress } from "../rules/types.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import { Deferred } from "../rules/util/deferred.js";
import { whenSettled } from "../rules/util/when_settled.js";
import type { AgentComponents, AppHandlers } from "./agent_components.js";
import { HandlerSlots } from "./handler_concurrency_slots.js";
import { HandlerRunner } from "./handler_runner.js";
import { IdleMonitor } from "./idle_monitor.js";
import { findDueJob, type BackgroundJob } from "./maintenance.js";
import { PendingWebhooks } from "./pending_webhooks.js";
import { LimitErrorDeduplicator } from "./rules/limit_errors.js";
import type { AlarmSchedule } from "./alarm_schedule.js";
import type { Timers } from "./timers.js";

/** The phases of an opening. The agent goes through them in this order, but can skip to `closing` from any of them. */
type State =
  /** The endpoint is opening, and calls from the app wait for it. */
  | { readonly phase: "opening"; readonly handlers?: undefined }
  /** The agent is handling messages and timers. */
  | { readonly phase: "open"; readonly handlers: HandlerRunner }
  /** `giveWay` is waiting for the running handlers and tasks to finish, and no new ones start. */
  | { readonly phase: "draining"; readonly handlers: HandlerRunner }
  /** The agent accepts no more work, and is closing or closed. It has no handlers if it never reached `open`. */
  | { readonly phase: "closing"; readonly handlers: HandlerRunner | undefined };

/** The abort reason that `giveWay` uses to close the agent. It does not indicate a failure. */
const GAVE_WAY = /* @__PURE__ */ new Error("the Worker's code was reloaded, or the agent was paused");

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
  readonly #idle: IdleMonitor;
  readonly #webhookFlush = new CoalescingTask(() => this.#flushWebhooks());
  /** Tracks the calls of `runTask`, which are not limited here. */
  readonly #tasks = new HandlerSlots(Infinity);
  /** Cancels the work in progress when the `closing` phase starts. If the agent failed, the error is the reason. */
  readonly #closing = new AbortController();
  #state: State = { phase: "opening" };

  constructor(schedule: AlarmSchedule, storage: ObjectStorage, timers: Timers, app: AppHandlers) {
    this.#schedule = schedule;
    this.#storage = storage;
    this.#timers = timers;
    this.#app = app;
    this.#idle = new IdleMonitor(() => this.#state.handlers?.hasMessages === true, app.onError);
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
    return this.#state.phase === "closing";
  }

  /**
   * Closes the agent once the running handlers and tasks have finished, either to pause it or so that another
   * instance of the Durable Object can open it.
   */
  giveWay(): void {
    const { phase, handlers } = this.#state;
    if (handlers === undefined) return this.#startClosing(GAVE_WAY);
    if (phase === "open") this.#state = { phase: "draining", handlers };
    void Promise.all([handlers.drain(), this.#tasks.drain()]).then(() => this.#startClosing(GAVE_WAY));
  }

  /**
   * Waits up to `ms` for the current `onMessage` calls for messages from `user`. Resolves with whether they finished in
   * time.
   */
  async waitForMessagesOf(user: UserAddress, ms: number): Promise<boolean> {
    const over = new AbortController();
    const ended = Promise.resolve(this.#state.handlers?.waitForMessagesOf(user)).then(() => true);
    return Promise.race([ended, sleepOrThrow(ms, over.signal).then(() => false)]).finally(() => over.abort());
  }

  /** Notifies the agent that the app has set a timer, which may now be the earliest. */
  onTimerSet(): void {
    this.#state.handlers?.onTimerSet();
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
   * Runs `task` without a `concurrency` slot, and keeps the agent open until it finishes. The task must end when its
   * signal aborts, and is skipped if the agent is closing. Never rejects, but reports an error with `ids`.
   */
  async runTask(task: (endpoint: Endpoint, closing: AbortSignal) => Promise<void>, ids: LogFields): Promise<void> {
    const closing = this.#closing.signal;
    try {
      await this.#idle.keepOpenDuring(() =>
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

  /** Hands over every pending record, and rejects if one fails. */
  flushRecords(): Promise<void> {
    return this.withComponents(({ records }) => records?.flush(this.#closing.signal));
  }

  /** Returns when the app's next timer or record is due. */
  #appDueAt(): number {
    return Math.min(this.#timers.dueAt, this.#app.recordsDueAt());
  }

  async #flushWebhooks(): Promise<void> {
    const { cache } = await this.#opened;
    await new PendingWebhooks(this.#storage).flush(cache);
  }

  /**
   * Enters the `closing` phase and cancels the work in progress. `reason` is an error, `GAVE_WAY`, or absent if the
   * agent is idle. Only the first call has an effect.
   */
  readonly #startClosing = (reason?: unknown): void => {
    this.#state = { phase: "closing", handlers: this.#state.handlers };
    this.#closing.abort(reason);
  };

  /**
   * Serves messages, timers and records until the agent is idle, then closes the endpoint. Returns the time at which
   * the agent must next wake, unless a webhook arrives first.
   */
  async #run(): Promise<number> {
    const closing = this.#closing.signal;
    let opened: AgentComponents | undefined;
    let serving: Promise<void> | undefined;
    let firing: Promise<void> | undefined;
    let watching: Promise<void> | undefined;
    let recording: Promise<void> | undefined;
    try {
      opened = await this.#opened;
      const { endpoint, cache, webhook, maintenance, storageCleanup, records } = opened;
      watching = records?.watch().catch(this.#startClosing);
      recording = records
        ?.run(closing, (work) => this.#idle.keepOpenDuring(work), this.#app.onError)
        .catch(this.#startClosing);
      // Subscribe in the background. `waitForQuiet` repeats the call before closing, and reports any failure.
      endpoint
        .enablePush(webhook)
        .catch((error: unknown) => internalsOf(endpoint).log.debug("webhook not registered", errorFields(error)));
      void reportLimitErrors(opened, this.#app);

      const handlers = this.#createHandlers(opened);
      if (this.#state.phase === "opening") this.#state = { phase: "open", handlers };
      serving = handlers.serveMessages();
      serving.catch(this.#startClosing);
      firing = handlers.fireTimers().catch(this.#startClosing);

      // There must be no `await` between the last check of `isIdle` and closing, or work could arrive in between.
      let isQuiet: boolean;
      do isQuiet = await this.#idle.waitForQuiet(endpoint, webhook, closing);
      while (!isQuiet || !this.#idle.isIdle);
      closing.throwIfAborted();
      this.#startClosing();

      await serving;
      return Math.min(await maintenance.dueAt(), storageCleanup.dueAt(), await cache.unloadAll());
    } finally {
      this.#startClosing();
      if (serving !== undefined) await whenSettled(serving);
      await firing;
      await recording;
      await this.#tasks.drain();
      await opened?.endpoint.close();
      await watching;
    }
  }

  #createHandlers(opened: AgentComponents): HandlerRunner {
    const agent = {
      app: this.#app,
      storage: this.#storage,
      schedule: this.#schedule,
      timers: this.#timers,
      idle: this.#idle,
      closing: this.#closing.signal,
    };
    return new HandlerRunner(agent, opened);
  }
}
