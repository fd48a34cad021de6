/**
 * Cloudflare bills an object for every second in which its endpoint is open, but an agent that closes too early leaves work undone.
 * `AwakeAgent` runs one *opening*, the time from waking to sleeping, and decides when it ends. Start at `#run`.
 *
 * A `Server` handles the messages, and `#fireTimers` the app's timers. After an idle timeout the agent closes the endpoint, and tells the
 * `Schedule` when to open it again. Each opening has a new instance.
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
import { settlementOf } from "../rules/util/settlement.js";
import type { ClientParts } from "../app/parts.js";
import { Server } from "../agents/server.js";
import type { MessageHandler } from "../agents/types.js";
import { CrashLoopGuard } from "./crash_loop_guard.js";
import { HandlerSlots } from "./handler_slots.js";
import { MaintenanceRunner } from "./maintenance.js";
import { PendingWebhooks } from "./pending_webhooks.js";
import type { ReplyBudget } from "./reply_budget.js";
import { LimitReports } from "./rules/limits.js";
import type { Schedule } from "./schedule.js";
import { callWithContext, type TimerContext } from "./timer_call.js";
import type { Timers } from "./timers.js";
import type { Upkeep } from "./upkeep.js";

/** The idle timeout, counted from the last envelope. For half of this time, other members assume that the agent is awake. */
const QUIET_MS = 10_000;

/** How long the agent waits for a deployment that is unreachable or refuses it. Waiting costs money, and an alarm does not. */
const OFFLINE_WAIT_MS_MAX = 60_000;

/** How long a message waits after its first failure. The agent usually closes before that, and an alarm opens it again. */
const FIRST_RETRY_MS = 60_000;

/** The reason with which `giveWay` closes the agent. It is no failure. */
const GAVE_WAY = /* @__PURE__ */ new Error("the Worker's code was reloaded, or the agent was put to rest");

/** What one opening has built. */
export interface Opened {
  readonly endpoint: Endpoint;
  readonly parts: ClientParts;
  readonly webhook: WebhookTarget;
  readonly budget: ReplyBudget;
  readonly upkeep: Upkeep;
  /** Whether the option `accept` is `"all"`. */
  readonly admitsAll: boolean;
  /** How many calls of the app's `onMessage` and `onTimer` may run at once. */
  readonly concurrency: number;
}

/** An object's endpoint always loads its conversations on demand. */
const cacheOf = (endpoint: Endpoint): ConversationCache => endpoint.conversationCache as ConversationCache;

/** The handlers of the app's subclass. */
export interface App {
  readonly onMessage: MessageHandler;
  readonly onTimer: (name: string, context: TimerContext) => Promise<void>;
  /** `ids` say in the log what has failed. */
  readonly onError: (error: unknown, ids?: LogFields) => void;
}

/** Ends when the endpoint closes. */
async function reportLimits({ endpoint, admitsAll }: Opened, app: App): Promise<void> {
  const reports = new LimitReports(admitsAll);
  for await (const event of endpoint.events()) {
    const error = reports.take(event, Date.now());
    if (error !== undefined) app.onError(error);
  }
}

export class AwakeAgent {
  readonly #opening = new Deferred<Opened>();
  readonly #opened = this.#opening.promise;
  readonly #ending = new Deferred();
  /** Resolves when the endpoint is closed and the next alarm is set. */
  readonly closed = this.#ending.promise;
  readonly #schedule: Schedule;
  readonly #storage: ObjectStorage;
  readonly #timers: Timers;
  readonly #app: App;
  /** Aborts when the agent takes no more work, with the failure if there is one. */
  readonly #closing = new AbortController();
  readonly #webhookFlush = new CoalescingTask(() => this.#flushWebhooks());
  /** A reference count of the work that keeps the agent open. */
  #activeCalls = 0;
  /** The time of the latest webhook, call, maintenance or acknowledgment. */
  #lastActiveAt = Date.now();
  #server: Server | undefined;
  /** A call of the app's `onMessage` or `onTimer` holds a slot until it has ended or timed out. Set once the agent is open. */
  #slots: HandlerSlots | undefined;
  /** The wait for the earliest timer. */
  readonly #timerWait = new InterruptibleSleep();

  constructor(schedule: Schedule, storage: ObjectStorage, timers: Timers, app: App) {
    this.#schedule = schedule;
    this.#storage = storage;
    this.#timers = timers;
    this.#app = app;
  }

  /** Call it once. */
  start(open: () => Promise<Opened>): void {
    const schedule = this.#schedule;
    schedule.opening();
    open().then(this.#opening.resolve, this.#opening.reject);
    this.#run()
      .then(
        (dueAt) => schedule.closed(Math.min(dueAt, this.#timers.dueAt)),
        (error: unknown) => {
          if (error === GAVE_WAY) return schedule.closed(Date.now());
          schedule.failed(this.#timers.dueAt);
          this.#app.onError(error);
        },
      )
      .then(this.#ending.resolve, this.#ending.reject);
    this.webhookArrived();
  }

  /** A closing agent takes no more work. */
  get isClosing(): boolean {
    return this.#closing.signal.aborted;
  }

  /** Closes the agent when the app's running handlers have ended, so that it can rest, or another instance of its object can open it. */
  giveWay(): void {
    const close = (): void => this.#closing.abort(GAVE_WAY);
    if (this.#slots === undefined) close();
    else void this.#slots.drain().then(close);
  }

  /** Waits up to `ms` for the current calls of `onMessage` for messages of `user`. Resolves with whether they have ended. */
  async waitForMessagesOf(user: UserAddress, ms: number): Promise<boolean> {
    const over = new AbortController();
    const ended = Promise.resolve(this.#slots?.untilFinishedFor(user)).then(() => true);
    return Promise.race([ended, sleepOrThrow(ms, over.signal).then(() => false)]).finally(() => over.abort());
  }

  /** The app has set a timer, which may be the earliest now. */
  timerSet(): void {
    this.#timerWait.interrupt();
  }

  /** Passes the stored webhooks to the endpoint, in the background. */
  webhookArrived(): void {
    this.#keptOpen(() => this.#webhookFlush.run()).catch((error: unknown) => this.#closing.abort(error));
  }

  /** Keeps the agent open until `action` ends. */
  use<T>(action: (opened: Opened) => T | Promise<T>): Promise<T> {
    return this.#keptOpen(async () => {
      const result = await action(await this.#opened);
      this.#schedule.provedStable();
      return result;
    });
  }

  /**
   * Runs one time slice of a background job (`maintenance.ts`, `upkeep.ts`), if one is due. Resolves with whether it did. Never rejects.
   */
  async runMaintenance(): Promise<boolean> {
    // Expected: the failure of the opening or of the store, which `#run` reports.
    const maintenance = await this.#dueMaintenance().catch(() => undefined);
    if (maintenance === undefined || this.isClosing) return false;
    await this.#keptOpen(() => maintenance.slice()).catch((error: unknown) => {
      // Expected: `giveWay` has closed the endpoint under this slice, which a later opening repeats.
      if (this.#closing.signal.reason !== GAVE_WAY) this.#app.onError(error);
    });
    return true;
  }

  /** Pending webhooks go before maintenance. If the agent cannot open or subscribe, `#run` reports that. */
  async #dueMaintenance(): Promise<MaintenanceRunner | Upkeep | undefined> {
    const { endpoint, webhook, upkeep } = await this.#opened;
    // Expected: the failure of `enablePush`, which `#run` meets and reports too.
    await Promise.allSettled([this.#webhookFlush.idle(), endpoint.enablePush(webhook)]);
    const maintenance = new MaintenanceRunner(this.#storage, cacheOf(endpoint));
    const isDue = endpoint.state.connection.state !== "offline" && (await maintenance.dueAt()) <= Date.now();
    if (isDue) return maintenance;
    return upkeep.dueAt() <= Date.now() ? upkeep : undefined;
  }

  async #flushWebhooks(): Promise<void> {
    await new PendingWebhooks(this.#storage).flush(cacheOf((await this.#opened).endpoint));
  }

  async #keptOpen<T>(work: () => Promise<T>): Promise<T> {
    this.#activeCalls += 1;
    try {
      return await work();
    } finally {
      this.#activeCalls -= 1;
      this.#lastActiveAt = Date.now();
    }
  }

  /** Returns when the next opening is due, if no webhook comes. */
  async #run(): Promise<number> {
    const closing = this.#closing;
    let opened: Opened | undefined;
    let serving: Promise<void> | undefined;
    let firing: Promise<void> | undefined;
    try {
      opened = await this.#opened;
      const { endpoint, webhook, upkeep } = opened;
      // Subscribes in the background. `#quiet` repeats the call before closing, and reports a failure.
      endpoint
        .enablePush(webhook)
        .catch((error: unknown) => endpoint.log.debug("webhook not registered", errorFields(error)));
      void reportLimits(opened, this.#app);
      const slots = (this.#slots = new HandlerSlots(opened.concurrency));
      const server = (this.#server = this.#serverFor(opened, slots));
      serving = server.run().then(() => {
        if (!closing.signal.aborted) throw new Error("the app has closed the agent's endpoint");
      });
      serving.catch((error: unknown) => closing.abort(error));
      firing = this.#fireTimers(endpoint, slots).catch((error: unknown) => closing.abort(error));
      let isQuiet: boolean;
      do isQuiet = await this.#waitForQuiet(opened);
      while (!isQuiet || !this.#isIdle());
      closing.signal.throwIfAborted();
      closing.abort();
      await serving;
      const maintenanceAt = await new MaintenanceRunner(this.#storage, cacheOf(endpoint)).dueAt();
      return Math.min(maintenanceAt, upkeep.dueAt(), await cacheOf(endpoint).unloadAll());
    } finally {
      closing.abort();
      if (serving !== undefined) await settlementOf(serving);
      await firing;
      await opened?.endpoint.close();
    }
  }

  #serverFor({ parts, budget, concurrency }: Opened, slots: HandlerSlots): Server {
    const guard = new CrashLoopGuard(this.#storage);
    const handler: MessageHandler = (message, context) => {
      const { id, from, signal } = context;
      const onMessage = () => this.#app.onMessage(message, context);
      return slots.run(signal, () => abortable(guard.run(id, onMessage), signal), from);
    };
    return new Server(parts, handler, {
      concurrency,
      signal: this.#closing.signal,
      firstRetryMs: FIRST_RETRY_MS,
      wasInterrupted: (id) => guard.wasInterrupted(id),
      replies: budget,
      onError: this.#app.onError,
      onEvent: ({ kind }) => {
        if (kind !== "acknowledged") return;
        this.#schedule.provedStable();
        this.#lastActiveAt = Date.now();
      },
    });
  }

  /** Fires each timer that is due before the agent closes. The wait for one does not keep the agent open. */
  async #fireTimers(endpoint: Endpoint, slots: HandlerSlots): Promise<void> {
    const closing = this.#closing.signal;
    const handle = async (name: string): Promise<void> => {
      await callWithContext(endpoint, closing, (context) => this.#app.onTimer(name, context));
      this.#schedule.provedStable();
    };
    const fire = () => this.#timers.fireNext(handle, this.#app.onError);
    while (!closing.aborted) {
      const { dueAt } = this.#timers;
      await this.#timerWait.sleep(dueAt - Date.now(), closing);
      if (dueAt <= Date.now()) await this.#keptOpen(() => slots.run(closing, fire));
    }
  }

  /** `#quiet` with a deadline. Throws if the agent has waited long for the deployment, or is closing. */
  async #waitForQuiet(opened: Opened): Promise<boolean> {
    const closing = this.#closing.signal;
    const waiting = linkedController(closing);
    const { signal } = waiting;
    const cancel = startTimer(() => waiting.abort(), OFFLINE_WAIT_MS_MAX);
    try {
      return await abortable(this.#quiet(opened, signal), signal);
    } catch (error) {
      if (!signal.aborted || closing.aborted) throw error;
      const { connection, limits } = opened.endpoint.state;
      if (this.#isWorking() || (connection.state === "online" && limits.length === 0)) return false;
      const why = limits[0] ? `refuses it at the limit ${limits[0].category}` : `is away: ${connection.detail}`;
      throw new Error(`the agent closes with work left, because the deployment ${why}`);
    } finally {
      cancel();
      waiting.abort();
    }
  }

  /** Waits for the idle timeout. Resolves with `true` if no work has come and the webhook is subscribed to every topic. */
  async #quiet({ endpoint, webhook }: Opened, signal: AbortSignal): Promise<boolean> {
    await sleepOrThrow(this.#isWorking() ? QUIET_MS : this.#lastActiveAt + QUIET_MS - Date.now(), signal);
    if (!this.#isIdle()) return false;
    await endpoint.untilQuiet({ quietMs: QUIET_MS, signal });
    if (!this.#isIdle()) return false;
    // Waits until every topic that is read has its subscription.
    await endpoint.enablePush(webhook).catch((thrown: unknown) => {
      // The deployment has no room for the webhook itself. The periodic sweep (`maintenance.ts`) still finds new envelopes.
      if (!hasCode(thrown, "resource-exhausted")) throw thrown;
      this.#app.onError(thrown);
    });
    return true;
  }

  #isWorking(): boolean {
    return this.#activeCalls > 0 || this.#server?.isBusy === true;
  }

  #isIdle(): boolean {
    return !this.#isWorking() && Date.now() >= this.#lastActiveAt + QUIET_MS;
  }
}
