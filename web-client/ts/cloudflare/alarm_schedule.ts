/**
 * A Durable Object has a single alarm, and can be reset at any time. `AlarmSchedule` keeps that alarm set, so that a
 * reset can never leave the agent asleep permanently. The agent is *open* while its endpoint is running.
 *
 * The next alarm depends on the agent's state:
 *
 * - Open: within seconds, to reopen the agent if the object is reset.
 * - Just ran a time slice of maintenance: immediately, because each alarm has its own CPU time limit.
 * - Closed, and a webhook has arrived since: immediately.
 * - Failed: after an exponential backoff, or at the app's next timer.
 * - Closed: when a conversation, maintenance or one of the app's timers is due, which is always within a day.
 * - Closed or failed, and paused by `pause`: none, until the app starts it again.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { backoffMs, DAY_MS, HOUR_MS } from "../rules/util/time.js";

const KEY = "conclave.schedule";
const PAUSED_KEY = "conclave.resting";

/**
 * The exponential backoffs after a reset and after a failure, in milliseconds. They stop an agent from crashing its
 * isolate every second.
 */
const AFTER_RESET = { first: 2_000, longest: HOUR_MS };
const AFTER_FAILURE = { first: 10_000, longest: DAY_MS };

interface BackoffCounters {
  /** The number of consecutive times that the agent has opened without closing or completing any work. */
  readonly unclosed: number;
  /** The number of consecutive times that the agent has woken and ended in failure. */
  readonly failures: number;
}

export class AlarmSchedule {
  readonly #storage: ObjectStorage;
  /** Whether a webhook has arrived since the agent started to close. */
  #hasPendingWebhook = false;

  constructor(storage: ObjectStorage) {
    this.#storage = storage;
  }

  /**
   * Schedules an immediate wake-up for a webhook that arrived while the agent was closing or closed, unless the agent
   * is paused.
   */
  onWebhook(): void {
    this.#hasPendingWebhook = true;
    if (!this.#isPaused()) this.#setAlarm(Date.now());
  }

  /**
   * Brings the alarm forward for a timer that the app set while the agent was closing or closed. Never postpones the
   * alarm.
   */
  async onTimerSet(dueAt: number): Promise<void> {
    const alarmAt = await this.#storage.getAlarm();
    if (this.#isPaused()) return;
    // If no alarm is set, wake immediately, because only an open agent can work out what else is due.
    if (alarmAt === null) this.#setAlarm(Date.now());
    else if (dueAt < alarmAt) this.#setAlarm(Math.max(dueAt, Date.now()));
  }

  /**
   * Records that the app has paused the agent, and clears the alarm. If the agent is open, the alarm stays set until it
   * has closed.
   */
  pause(isOpen: boolean): void {
    this.#storage.kv.put(PAUSED_KEY, true);
    if (!isOpen) void this.#storage.deleteAlarm();
  }

  /** Whether the agent is paused by `pause` and has finished closing. */
  get isFullyPaused(): boolean {
    return this.#isPaused() && this.#read().unclosed === 0;
  }

  /** Clears the paused state when the app starts the agent. The alarm is set when the agent next opens. */
  resume(): void {
    if (this.#isPaused()) this.#storage.kv.delete(PAUSED_KEY);
  }

  /** Records that the agent is waking. The attempt counts as a crash until the agent closes, fails or proves stable. */
  recordOpenAttempt(): void {
    this.#hasPendingWebhook = false;
    this.#write({ unclosed: this.#read().unclosed + 1 });
    this.rearmWatchdog();
  }

  /**
   * Re-arms the watchdog alarm that reopens the agent after a reset. Called when an alarm fires while the agent is
   * open.
   */
  rearmWatchdog(): void {
    this.#setAlarm(Date.now() + backoffMs(AFTER_RESET, this.#read().unclosed));
  }

  /**
   * Resets the crash backoff. Called once the open agent has completed some work or run for several minutes, which
   * shows that earlier resets were not a crash loop.
   */
  resetCrashBackoff(): void {
    if (this.#read().unclosed <= 1) return;
    this.#write({ unclosed: 1 });
    this.rearmWatchdog();
  }

  /**
   * Sets an immediate alarm so that maintenance can continue. Skipped if the agent is paused and closed, since a time
   * slice can finish after the agent has closed.
   */
  wakeNow(): void {
    if (!this.isFullyPaused) this.#setAlarm(Date.now());
  }

  /** Records a clean close, and schedules the next wake-up for `dueAt`, in milliseconds since the epoch. */
  recordClose(dueAt: number): void {
    this.#sleepUntil(0, dueAt);
  }

  /**
   * Records a failure, and schedules a retry after a backoff, or at the app's next timer (`timerAt`) if that is sooner.
   * An overdue timer waits for the backoff, because an agent that cannot open would otherwise retry in a tight loop.
   */
  recordFailure(timerAt = Infinity): void {
    const failures = this.#read().failures + 1;
    const retryAt = Date.now() + backoffMs(AFTER_FAILURE, failures);
    this.#sleepUntil(failures, timerAt > Date.now() ? Math.min(timerAt, retryAt) : retryAt);
  }

  #sleepUntil(failures: number, dueAt: number): void {
    this.#write({ unclosed: 0, failures });
    if (this.#isPaused()) return void this.#storage.deleteAlarm();
    this.#setAlarm(this.#hasPendingWebhook ? Date.now() : Math.max(dueAt, Date.now()));
  }

  #isPaused(): boolean {
    return this.#storage.kv.get(PAUSED_KEY) !== undefined;
  }

  #read(): BackoffCounters {
    return this.#storage.kv.get<BackoffCounters>(KEY) ?? { unclosed: 0, failures: 0 };
  }

  #write(change: Partial<BackoffCounters>): void {
    this.#storage.kv.put(KEY, { ...this.#read(), ...change });
  }

  #setAlarm(atMs: number): void {
    // There is no need to await this: if the write fails, the runtime resets the object and discards any output
    // produced after the write.
    void this.#storage.setAlarm(atMs);
  }
}
