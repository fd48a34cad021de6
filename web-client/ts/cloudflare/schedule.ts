/**
 * A Durable Object has one alarm, and can be reset at any time. This class always keeps that alarm set, so that no reset can leave the
 * agent asleep for good. The agent is *open* while its endpoint runs.
 *
 * | The agent | The next alarm |
 * |---|---|
 * | is open | in seconds; it opens the agent again if the object is reset |
 * | has run a time slice of maintenance | now, because each alarm has its own limit of CPU time |
 * | has closed, and a webhook has come since | now |
 * | has failed | after an exponential backoff, or at the app's next timer |
 * | has closed | when a conversation, maintenance or a timer of the app is due; that is within a day |
 * | has closed or failed, and is at rest | none, until the app starts it again |
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { backoffMs, DAY_MS, HOUR_MS } from "../rules/util/time.js";

const KEY = "conclave.schedule";
const RESTING_KEY = "conclave.resting";

/** Exponential backoffs, in milliseconds. An agent that crashes its isolate must not do so every second. */
const AFTER_RESET = { first: 2_000, longest: HOUR_MS };
const AFTER_FAILURE = { first: 10_000, longest: DAY_MS };

interface Stored {
  /** The openings in a row that neither closed nor finished any work. */
  readonly unclosed: number;
  /** The openings in a row that have ended with a failure. */
  readonly failures: number;
}

export class Schedule {
  readonly #storage: ObjectStorage;
  /** Whether a webhook has arrived since the agent began to close. */
  #hasPendingWebhook = false;

  constructor(storage: ObjectStorage) {
    this.#storage = storage;
  }

  /** A webhook has come while the agent is closing or closed. */
  webhookArrived(): void {
    this.#hasPendingWebhook = true;
    if (!this.#isResting()) this.#setAlarm(Date.now());
  }

  /** The app has set a timer while the agent is closing or closed. The alarm only ever moves to an earlier time. */
  async timerSet(dueAt: number): Promise<void> {
    const alarmAt = await this.#storage.getAlarm();
    if (this.#isResting()) return;
    // Without an alarm, only an opening can tell what else is due.
    if (alarmAt === null) this.#setAlarm(Date.now());
    else if (dueAt < alarmAt) this.#setAlarm(Math.max(dueAt, Date.now()));
  }

  /** The app has put the agent to rest. If the agent is open, its alarm stays until it has closed. */
  rest(isOpen: boolean): void {
    this.#storage.kv.put(RESTING_KEY, true);
    if (!isOpen) void this.#storage.deleteAlarm();
  }

  /** Whether the agent is at rest, and its last opening has ended. */
  get hasComeToRest(): boolean {
    return this.#isResting() && this.#read().unclosed === 0;
  }

  /** The app starts the agent. The opening that follows sets the alarm. */
  endRest(): void {
    if (this.#isResting()) this.#storage.kv.delete(RESTING_KEY);
  }

  /** The agent begins to wake. That counts as a crash until it closes, fails or proves stable. */
  opening(): void {
    this.#hasPendingWebhook = false;
    this.#write({ unclosed: this.#read().unclosed + 1 });
    this.stillOpen();
  }

  /** An alarm has gone off while the agent is open. */
  stillOpen(): void {
    this.#setAlarm(Date.now() + backoffMs(AFTER_RESET, this.#read().unclosed));
  }

  /** The open agent has finished some work, or has lived for minutes. So the earlier resets were no crash loop. */
  provedStable(): void {
    if (this.#read().unclosed <= 1) return;
    this.#write({ unclosed: 1 });
    this.stillOpen();
  }

  /** Maintenance has more to do. Its time slice can end after the agent has closed. */
  again(): void {
    if (!this.hasComeToRest) this.#setAlarm(Date.now());
  }

  /** `dueAt` is in milliseconds since the epoch. */
  closed(dueAt: number): void {
    this.#sleepUntil(0, dueAt);
  }

  /** A timer that is overdue waits for the backoff. Otherwise an agent that cannot open would try without a pause. */
  failed(timerAt = Infinity): void {
    const failures = this.#read().failures + 1;
    const retryAt = Date.now() + backoffMs(AFTER_FAILURE, failures);
    this.#sleepUntil(failures, timerAt > Date.now() ? Math.min(timerAt, retryAt) : retryAt);
  }

  #sleepUntil(failures: number, dueAt: number): void {
    this.#write({ unclosed: 0, failures });
    if (this.#isResting()) return void this.#storage.deleteAlarm();
    this.#setAlarm(this.#hasPendingWebhook ? Date.now() : Math.max(dueAt, Date.now()));
  }

  #isResting(): boolean {
    return this.#storage.kv.get(RESTING_KEY) !== undefined;
  }

  #read(): Stored {
    return this.#storage.kv.get<Stored>(KEY) ?? { unclosed: 0, failures: 0 };
  }

  #write(change: Partial<Stored>): void {
    this.#storage.kv.put(KEY, { ...this.#read(), ...change });
  }

  #setAlarm(atMs: number): void {
    // If the write fails, the runtime resets the object, and nothing that was sent after it leaves.
    void this.#storage.setAlarm(atMs);
  }
}
