const KEY = "conclave.schedule";
const DAY_MS = 86_400_000;
/** The first and the longest delay in milliseconds. An agent that crashes its isolate must not do so every second. */
const AFTER_RESET = { first: 2_000, longest: 3_600_000 };
const AFTER_FAILURE = { first: 10_000, longest: DAY_MS };
const delayMs = ({ first, longest }, count) => Math.min(first * 2 ** (count - 1), longest);
export class Schedule {
  #storage;
  /** Whether a webhook has come that no opening will answer yet. */
  #isCalled = false;
  constructor(storage) {
    this.#storage = storage;
  }
  get isDailyWorkDue() {
    return Date.now() >= this.#read().dailyAt;
  }
  dailyWorkDone() {
    this.#write({ dailyAt: Date.now() + DAY_MS });
  }
  /** A webhook has come while the agent is closing or closed. */
  called() {
    this.#isCalled = true;
    this.#setAlarm(Date.now());
  }
  opening() {
    this.#isCalled = false;
    this.#write({ unclosed: this.#read().unclosed + 1 });
    this.stillOpen();
  }
  /** An alarm has gone off while the agent is open. */
  stillOpen() {
    this.#setAlarm(Date.now() + delayMs(AFTER_RESET, this.#read().unclosed));
  }
  /** The open agent has finished some work, or has lived for minutes. So the earlier resets were no loop of crashes. */
  provedStable() {
    if (this.#read().unclosed <= 1) return;
    this.#write({ unclosed: 1 });
    this.stillOpen();
  }
  /** A new obstacle gets the first delay. Otherwise a stranger's message that always fails would delay every other retry by a day. */
  closed(obstacle, approvalsDueAt = Infinity) {
    const before = this.#read();
    const failures = obstacle === undefined ? 0 : obstacle === before.obstacle ? before.failures + 1 : 1;
    this.#write({ unclosed: 0, obstacle, failures });
    const dueAt = obstacle === undefined ? before.dailyAt : Date.now() + delayMs(AFTER_FAILURE, failures);
    this.#setAlarm(this.#isCalled ? Date.now() : Math.min(dueAt, approvalsDueAt));
  }
  #read() {
    return this.#storage.kv.get(KEY) ?? { unclosed: 0, failures: 0, dailyAt: Date.now() + DAY_MS };
  }
  #write(change) {
    const stored = { ...this.#read(), ...change };
    this.#storage.kv.put(KEY, stored);
    return stored;
  }
  #setAlarm(atMs) {
    // If the write fails, the runtime resets the object, and nothing that was sent after it leaves.
    void this.#storage.setAlarm(atMs);
  }
}
