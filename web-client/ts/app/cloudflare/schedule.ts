/**
 * Decides when an object's alarm opens its agent. An alarm is always set, so no reset can leave the agent asleep for good.
 *
 * | The agent | The next alarm |
 * |---|---|
 * | is open | in seconds; it opens the agent again if the object is reset |
 * | has closed, and a webhook has come since | now |
 * | has closed with work left | after a delay that doubles while the obstacle stays the same |
 * | has closed with nothing left | a day after the last daily one |
 *
 * An approval that expires, or that looks for new devices, moves the alarm of a closed agent forward. So does a callback.
 */
import type { ObjectStorage } from "../../endpoint/index.js";
import { backoffMs, DAY_MS, HOUR_MS } from "../../rules/util/time.js";

const KEY = "conclave.schedule";

/** The first and the longest delay in milliseconds. An agent that crashes its isolate must not do so every second. */
const AFTER_RESET = { first: 2_000, longest: HOUR_MS };
const AFTER_FAILURE = { first: 10_000, longest: DAY_MS };

/** Why work is left: the endpoint has failed, or the app has failed at the delivery with this `sequence` and at no later one. */
export type Obstacle = "endpoint" | number;

interface Stored {
  /** The openings in a row that neither closed nor finished any work. */
  readonly unclosed: number;
  /** What the last opening left undone. */
  readonly obstacle?: Obstacle | undefined;
  /** The openings in a row that closed with that obstacle. */
  readonly failures: number;
  /** When the daily work is due, in milliseconds since the epoch. */
  readonly dailyAt: number;
}

export class Schedule {
  readonly #storage: ObjectStorage;
  readonly #callbacksDueAt: () => number;
  /** Whether a webhook has come that no opening will answer yet. */
  #isCalled = false;

  constructor(storage: ObjectStorage, callbacksDueAt = () => Infinity) {
    this.#storage = storage;
    this.#callbacksDueAt = callbacksDueAt;
  }

  get isDailyWorkDue(): boolean {
    return Date.now() >= this.#read().dailyAt;
  }

  dailyWorkDone(): void {
    this.#write({ dailyAt: Date.now() + DAY_MS });
  }

  /** A webhook has come while the agent is closing or closed. */
  called(): void {
    this.#isCalled = true;
    this.#setAlarm(Date.now());
  }

  opening(): void {
    this.#isCalled = false;
    this.#write({ unclosed: this.#read().unclosed + 1 });
    this.stillOpen();
  }

  /** An alarm has gone off while the agent is open. */
  stillOpen(): void {
    this.#setAlarm(Date.now() + backoffMs(AFTER_RESET, this.#read().unclosed));
  }

  /** The open agent has finished some work, or has lived for minutes. So the earlier resets were no loop of crashes. */
  provedStable(): void {
    if (this.#read().unclosed <= 1) return;
    this.#write({ unclosed: 1 });
    this.stillOpen();
  }

  /** A new obstacle gets the first delay. Otherwise a stranger's message that always fails would delay every other retry by a day. */
  closed(obstacle: Obstacle | undefined, approvalsDueAt = Infinity): void {
    const before = this.#read();
    const failures = obstacle === undefined ? 0 : obstacle === before.obstacle ? before.failures + 1 : 1;
    this.#write({ unclosed: 0, obstacle, failures });
    const dueAt = obstacle === undefined ? before.dailyAt : Date.now() + backoffMs(AFTER_FAILURE, failures);
    this.#setAlarm(this.#isCalled ? Date.now() : Math.min(dueAt, approvalsDueAt, this.#callbacksDueAt()));
  }

  #read(): Stored {
    return this.#storage.kv.get<Stored>(KEY) ?? { unclosed: 0, failures: 0, dailyAt: Date.now() + DAY_MS };
  }

  #write(change: Partial<Stored>): Stored {
    const stored = { ...this.#read(), ...change };
    this.#storage.kv.put(KEY, stored);
    return stored;
  }

  #setAlarm(atMs: number): void {
    // If the write fails, the runtime resets the object, and nothing that was sent after it leaves.
    void this.#storage.setAlarm(atMs);
  }
}
