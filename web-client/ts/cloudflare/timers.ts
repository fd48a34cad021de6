/**
 * A Durable Object has one alarm, and an `AgentObject` needs it for itself. So the app's deadlines are rows in the object's storage, and
 * the alarm is set for the earliest. This class keeps those rows, and retries a timer whose handler fails. Start at `fireNext`.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { ConclaveError, invalidOptions } from "../rules/errors.js";
import type { LogFields } from "../rules/log/line.js";
import { backoffMs, HOUR_MS } from "../rules/util/time.js";

/** One row for each timer, under its name. */
const PREFIX = "conclave.timer.";

/** Finding the earliest timer reads them all. */
export const TIMERS_MAX = 1_000;
const NAME_LENGTH_MAX = 256;

/** The attempts span almost a day, so that a timer outlasts an outage or a bad deploy. */
export const ATTEMPTS_MAX = 15;
const RETRY_MS = { first: 10_000, longest: 6 * HOUR_MS };

interface Timer {
  /** When the next attempt is due, in milliseconds since the epoch. */
  readonly dueAt: number;
  /** How many attempts have begun since the app has set it. */
  readonly attempts: number;
}

export class Timers {
  readonly #kv: ObjectStorage["kv"];

  constructor({ kv }: ObjectStorage) {
    this.#kv = kv;
  }

  /** When the earliest timer is due, in milliseconds since the epoch; `Infinity` if there is none. */
  get dueAt(): number {
    return this.#earliest()?.dueAt ?? Infinity;
  }

  /** @throws `invalid-options` and `resource-exhausted` */
  set(name: string, at: number | Date): void {
    const dueAt = at instanceof Date ? at.getTime() : at;
    if (typeof name !== "string" || name === "" || name.length > NAME_LENGTH_MAX)
      throw invalidOptions(`a timer's name has 1 to ${NAME_LENGTH_MAX} characters`);
    if (!Number.isFinite(dueAt)) throw invalidOptions("a timer's time is a `Date`, or milliseconds since the epoch");
    if (this.#read(name) === undefined && this.#rows().length >= TIMERS_MAX)
      throw new ConclaveError("resource-exhausted", `an object has at most ${TIMERS_MAX} timers`);
    this.#write(name, { dueAt, attempts: 0 });
  }

  delete(name: string): void {
    this.#kv.delete(PREFIX + name);
  }

  /** Makes one attempt for the earliest timer, if that is due. Make one call at a time. */
  async fireNext(
    handle: (name: string) => Promise<void>,
    onError: (error: unknown, ids: LogFields) => void,
  ): Promise<void> {
    const timer = this.#earliest();
    if (timer === undefined || timer.dueAt > Date.now()) return;
    const { name } = timer;
    if (timer.attempts >= ATTEMPTS_MAX) {
      this.delete(name);
      return onError(new Error(`a timer is deleted, because it has failed ${ATTEMPTS_MAX} times`), { timer: name });
    }
    const attempts = timer.attempts + 1;
    // The app may set or delete this timer while its handler runs.
    const isUnchanged = () => this.#read(name)?.attempts === attempts;
    // An attempt counts as failed before it begins, so one that resets the object backs off too.
    this.#backOff(name, attempts);
    try {
      await handle(name);
      if (isUnchanged()) this.delete(name);
    } catch (error) {
      if (isUnchanged()) this.#backOff(name, attempts);
      onError(error, { timer: name, attempts });
    }
  }

  #backOff(name: string, attempts: number): void {
    const waitMs = attempts < ATTEMPTS_MAX ? backoffMs(RETRY_MS, attempts) : 0;
    this.#write(name, { dueAt: Date.now() + waitMs, attempts });
  }

  #earliest(): (Timer & { readonly name: string }) | undefined {
    const timers = this.#rows().map(([key, timer]) => ({ name: key.slice(PREFIX.length), ...timer }));
    return timers.sort((one, other) => one.dueAt - other.dueAt)[0];
  }

  #rows(): [key: string, timer: Timer][] {
    return [...this.#kv.list<Timer>({ prefix: PREFIX, limit: TIMERS_MAX })];
  }

  #read(name: string): Timer | undefined {
    return this.#kv.get<Timer>(PREFIX + name);
  }

  #write(name: string, timer: Timer): void {
    this.#kv.put(PREFIX + name, timer);
  }
}
