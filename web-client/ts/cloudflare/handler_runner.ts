/**
 * Calls the app's `onMessage` and `onTimer` while the agent is open, within the `concurrency` limit that they share.
 * Each opening uses a new instance.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import type { UserAddress } from "../rules/types.js";
import { abortable } from "../rules/util/abort.js";
import { InterruptibleSleep } from "../time/timer.js";
import { MessageServer } from "../agents/server.js";
import type { MessageHandler } from "../agents/types.js";
import type { AgentComponents, AppHandlers } from "./agent_components.js";
import type { AlarmSchedule } from "./alarm_schedule.js";
import { CrashLoopGuard } from "./crash_loop_guard.js";
import { HandlerSlots } from "./handler_concurrency_slots.js";
import type { IdleMonitor } from "./idle_monitor.js";
import { runTimerHandler } from "./timer_context.js";
import type { Timers } from "./timers.js";

/**
 * The delay before a failed message is first retried. The agent usually closes in the meantime, and an alarm reopens
 * it.
 */
const FIRST_RETRY_MS = 60_000;

/** The parts of the agent that exist before its endpoint has opened. */
interface HandlerRunnerDependencies {
  readonly app: AppHandlers;
  readonly storage: ObjectStorage;
  readonly schedule: AlarmSchedule;
  readonly timers: Timers;
  readonly idle: IdleMonitor;
  /** Aborts when the agent stops accepting work. */
  readonly closing: AbortSignal;
}

export class HandlerRunner {
  readonly #agent: HandlerRunnerDependencies;
  readonly #endpoint: Endpoint;
  /** Each call of a handler holds a slot until it finishes or times out. */
  readonly #slots: HandlerSlots;
  readonly #server: MessageServer;
  /** The sleep until the earliest timer is due, interrupted whenever the app sets a timer. */
  readonly #timerWait = new InterruptibleSleep();

  constructor(agent: HandlerRunnerDependencies, components: AgentComponents) {
    this.#agent = agent;
    this.#endpoint = components.endpoint;
    this.#slots = new HandlerSlots(components.concurrency);
    this.#server = this.#createServer(components);
  }

  /** Whether any message is being processed or is waiting for its turn. */
  get hasMessages(): boolean {
    return this.#server.isBusy;
  }

  /** Serves messages until the agent closes. Rejects if the endpoint closes first. */
  async serveMessages(): Promise<void> {
    await this.#server.run();
    if (!this.#agent.closing.aborted) throw new Error("the app has closed the agent's endpoint");
  }

  /** Fires timers as they fall due, until the agent closes. Waiting for a timer does not keep the agent open. */
  async fireTimers(): Promise<void> {
    const { app, schedule, timers, idle, closing } = this.#agent;
    const handle = async (name: string): Promise<void> => {
      await runTimerHandler(this.#endpoint, closing, (context) => app.onTimer(name, context));
      schedule.resetCrashBackoff();
    };
    const fire = () => timers.fireNext(handle, app.onError);
    while (!closing.aborted) {
      const { dueAt } = timers;
      await this.#timerWait.sleep(dueAt - Date.now(), closing);
      if (dueAt <= Date.now()) await idle.keepOpenDuring(() => this.#slots.run(closing, fire));
    }
  }

  /** Makes `fireTimers` look up the earliest timer again. */
  onTimerSet(): void {
    this.#timerWait.interrupt();
  }

  /** Resolves once all running and queued calls for messages from `user` have finished. */
  waitForMessagesOf(user: UserAddress): Promise<void> {
    return this.#slots.waitForSender(user);
  }

  /** Stops starting new handlers, and resolves once the running ones have finished. */
  drain(): Promise<void> {
    return this.#slots.drain();
  }

  #createServer({ endpoint, budget, concurrency }: AgentComponents): MessageServer {
    const { app, storage, schedule, idle, closing } = this.#agent;
    const guard = new CrashLoopGuard(storage);
    const handler: MessageHandler = (message, context) => {
      const { id, from, signal } = context;
      const onMessage = () => app.onMessage(message, context);
      return this.#slots.run(signal, () => abortable(guard.run(id, onMessage), signal), from);
    };
    return new MessageServer(endpoint, handler, {
      concurrency,
      signal: closing,
      firstRetryMs: FIRST_RETRY_MS,
      isSuspect: (id) => guard.isSuspect(id),
      replies: budget,
      onError: app.onError,
      onEvent: ({ kind }) => {
        if (kind !== "acknowledged") return;
        schedule.resetCrashBackoff();
        idle.recordActivity();
      },
    });
  }
}
