/**
 * Cloudflare bills an object for every second in which its endpoint is open, but an agent that closes too early leaves work undone.
 * `AwakeAgent` runs one *opening*, the time from waking to sleeping, and decides when it ends. Start at `#run`.
 *
 * It runs two loops: a `Server` for messages, and the queue of the *extension*, which is the work that a subclass such as `ApprovalAgent`
 * adds. After an idle timeout it closes the endpoint, and tells the `Schedule` when to open it again. Each opening has a new instance.
 */
import {
  sleepOrThrow,
  type Endpoint,
  type ObjectStorage,
  type ConversationCache,
  startTimer,
  type WebhookTarget,
} from "../../endpoint/index.js";
import { hasCode } from "../../rules/errors.js";
import { errorFields, type Fields } from "../../rules/log/line.js";
import { abortable, linkedController } from "../../rules/util/abort.js";
import { CoalescingTask } from "../../rules/util/coalescing_task.js";
import { Deferred } from "../../rules/util/deferred.js";
import { settlementOf } from "../../rules/util/settlement.js";
import type { ClientParts } from "../parts.js";
import { type RunExclusive, Server } from "../serve/server.js";
import type { MessageHandler } from "../serve/types.js";
import { CrashLoopGuard } from "./crash_loop_guard.js";
import type { OpenExtension, SlicedJob } from "./extension.js";
import { MaintenanceRunner } from "./maintenance.js";
import { PendingWebhooks } from "./pending_webhooks.js";
import type { ReplyBudget } from "./reply_budget.js";
import { LimitReports } from "./rules/limits.js";
import type { Schedule } from "./schedule.js";
import type { Upkeep } from "./upkeep.js";

/** The idle timeout, counted from the last envelope. For half of this time, other members assume that the agent is awake. */
const QUIET_MS = 10_000;

/** How long the agent waits for a deployment that is unreachable or refuses it. Waiting costs money, and an alarm does not. */
const OFFLINE_WAIT_MS_MAX = 60_000;

/** How long a message waits after its first failure. The agent usually closes before that, and an alarm opens it again. */
const FIRST_RETRY_MS = 60_000;

/** The reason with which `giveWay` closes the agent. It is no failure. */
const GAVE_WAY = /* @__PURE__ */ new Error("the Worker's code was reloaded, or the agent was put to rest");

/** What one opening has built. The extension has not started yet. */
export interface Opened {
  readonly endpoint: Endpoint;
  readonly parts: ClientParts;
  readonly webhook: WebhookTarget;
  readonly budget: ReplyBudget;
  readonly extension: OpenExtension;
  readonly upkeep: Upkeep;
  /** Whether the option `accept` is `"all"`. */
  readonly admitsAll: boolean;
}

/** An object's endpoint always loads its conversations on demand. */
const cacheOf = (endpoint: Endpoint): ConversationCache => endpoint.conversationCache as ConversationCache;

/** The handlers of the app's subclass. */
export interface App {
  readonly onMessage: MessageHandler;
  /** `ids` say in the log what has failed. */
  readonly onError: (error: unknown, ids?: Fields) => void;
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
  readonly #app: App;
  /** Aborts when the agent takes no more work, with the failure if there is one. */
  readonly #closing = new AbortController();
  readonly #webhookFlush = new CoalescingTask(() => this.#flushWebhooks());
  /** A reference count of the work that keeps the agent open. */
  #activeCalls = 0;
  /** The time of the latest webhook, call, maintenance or acknowledgment. */
  #lastActiveAt = Date.now();
  #server: Server | undefined;
  /** Settles when the app's latest call is over. */
  #lastHandler: Promise<unknown> = Promise.resolve();

  constructor(schedule: Schedule, storage: ObjectStorage, app: App) {
    this.#schedule = schedule;
    this.#storage = storage;
    this.#app = app;
  }

  /** Call it once. `open` gets the mutex around the app's handlers. */
  start(open: (runExclusive: RunExclusive) => Promise<Opened>): void {
    const schedule = this.#schedule;
    schedule.opening();
    open((work) => this.#runExclusive(work)).then(this.#opening.resolve, this.#opening.reject);
    this.#run()
      .then(
        (dueAt) => schedule.closed(dueAt),
        (error: unknown) => {
          if (error === GAVE_WAY) return schedule.closed(Date.now());
          schedule.failed();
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

  /** Closes the agent when the app's running handler has ended, so that it can rest, or another instance of its object can open it. */
  giveWay(): void {
    void this.#runExclusive(async () => this.#closing.abort(GAVE_WAY));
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
    await this.#keptOpen(() => maintenance.slice()).catch(this.#app.onError);
    return true;
  }

  /** Pending webhooks go before maintenance. If the agent cannot open or subscribe, `#run` reports that. */
  async #dueMaintenance(): Promise<MaintenanceRunner | SlicedJob | undefined> {
    const opened = await this.#opened;
    const { endpoint, webhook, upkeep, extension } = opened;
    // Expected: the failure of `enablePush`, which `#run` meets and reports too.
    await Promise.allSettled([this.#webhookFlush.idle(), endpoint.enablePush(webhook)]);
    const maintenance = this.#maintenanceOf(opened);
    const isDue = endpoint.state.connection.state !== "offline" && (await maintenance.dueAt()) <= Date.now();
    if (isDue) return maintenance;
    return [extension.upkeep, upkeep].find((job) => job.dueAt() <= Date.now());
  }

  #maintenanceOf({ endpoint, extension }: Opened): MaintenanceRunner {
    return new MaintenanceRunner(this.#storage, cacheOf(endpoint), () => extension.waitingSince());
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
    const app = this.#app;
    const closing = this.#closing;
    let opened: Opened | undefined;
    let serving: Promise<void> | undefined;
    try {
      opened = await this.#opened;
      const { endpoint, webhook, upkeep, extension } = opened;
      // Subscribes in the background. `#quiet` repeats the call before closing, and reports a failure.
      endpoint
        .enablePush(webhook)
        .catch((error: unknown) => endpoint.log.debug("webhook not registered", errorFields(error)));
      extension.start();
      void reportLimits(opened, app);
      const server = (this.#server = this.#serverFor(opened, app, closing.signal));
      serving = server.run().then(() => {
        if (!closing.signal.aborted) throw new Error("the app has closed the agent's endpoint");
      });
      serving.catch((error: unknown) => closing.abort(error));
      do await extension.queue.handleAll();
      while (!((await this.#waitForWork(opened, closing.signal)) === "none" && this.#isIdle()));
      closing.signal.throwIfAborted();
      closing.abort();
      await serving;
      const maintenanceAt = await this.#maintenanceOf(opened).dueAt();
      const upkeepAt = Math.min(upkeep.dueAt(), extension.upkeep.dueAt());
      return Math.min(maintenanceAt, upkeepAt, await extension.queue.dueAt(), await cacheOf(endpoint).unloadAll());
    } finally {
      closing.abort();
      if (serving !== undefined) await settlementOf(serving);
      await opened?.endpoint.close();
    }
  }

  #serverFor({ parts, budget, extension }: Opened, app: App, signal: AbortSignal): Server {
    const guard = new CrashLoopGuard(this.#storage);
    const ofTheApp: MessageHandler = (message, context) => guard.run(context.id, () => app.onMessage(message, context));
    return new Server(parts, (message, context) => (extension.handlerFor(message) ?? ofTheApp)(message, context), {
      signal,
      firstRetryMs: FIRST_RETRY_MS,
      runExclusive: (work) => this.#runExclusive(work),
      replies: budget,
      onError: app.onError,
      onEvent: ({ kind }) => {
        if (kind !== "acknowledged") return;
        this.#schedule.provedStable();
        this.#lastActiveAt = Date.now();
      },
    });
  }

  /** A FIFO mutex around the app's handlers. Both loops queue here, so messages and the extension's work alternate. */
  #runExclusive<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#lastHandler.then(work);
    this.#lastHandler = settlementOf(result);
    return result;
  }

  /** Resolves with `none` if the agent may close. Throws if it has waited long for the deployment, or the reason of `closing`. */
  async #waitForWork(opened: Opened, closing: AbortSignal): Promise<"none" | "maybe"> {
    const waiting = linkedController(closing);
    const { signal } = waiting;
    const cancel = startTimer(() => waiting.abort(), OFFLINE_WAIT_MS_MAX);
    try {
      const arrival = opened.extension.queue.arrival().then(() => "maybe" as const);
      return await abortable(Promise.race([arrival, this.#quiet(opened, signal)]), signal);
    } catch (error) {
      if (!signal.aborted || closing.aborted) throw error;
      const { connection, limits } = opened.endpoint.state;
      if (this.#isWorking() || (connection.state === "online" && limits.length === 0)) return "maybe";
      const why = limits[0] ? `refuses it at the limit ${limits[0].category}` : `is away: ${connection.detail}`;
      throw new Error(`the agent closes with work left, because the deployment ${why}`);
    } finally {
      cancel();
      waiting.abort();
    }
  }

  /** Waits for the idle timeout. Resolves with `none` if no work has come and the webhook is subscribed to every topic. */
  async #quiet({ endpoint, webhook }: Opened, signal: AbortSignal): Promise<"none" | "maybe"> {
    await sleepOrThrow(this.#isWorking() ? QUIET_MS : this.#lastActiveAt + QUIET_MS - Date.now(), signal);
    // Under constant traffic `settled` never resolves, and a retry in the extension's queue must not wait for it.
    if (!this.#isIdle()) return "maybe";
    await endpoint.settled({ quietMs: QUIET_MS, signal });
    if (!this.#isIdle()) return "maybe";
    // Waits until every topic that is read has its subscription.
    await endpoint.enablePush(webhook).catch((thrown: unknown) => {
      // The deployment has no room for the webhook itself. The periodic sweep (`maintenance.ts`) still finds new envelopes.
      if (!hasCode(thrown, "resource-exhausted")) throw thrown;
      this.#app.onError(thrown);
    });
    return "none";
  }

  #isWorking(): boolean {
    return this.#activeCalls > 0 || this.#server?.isBusy === true;
  }

  #isIdle(): boolean {
    return !this.#isWorking() && Date.now() >= this.#lastActiveAt + QUIET_MS;
  }
}
