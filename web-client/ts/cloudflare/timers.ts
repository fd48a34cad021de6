/**
 * Stores the app's timers, and retries those whose handler fails. A Durable Object has only one alarm, which
 * `AgentObject` needs for itself, so timers are rows in the object's storage and the alarm is set for the earliest.
 * Start at `fireNext`.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { ConclaveError, invalidOptionsError } from "../rules/errors.js";
import { isDate } from "../rules/util/type_guards.js";
import type { LogFields } from "../rules/log/line.js";
import { backoffMs, HOUR_MS } from "../rules/util/time.js";
import { checkWellFormed } from "../rules/util/unicode.js";

/**
 * The SQL table that holds one row per timer. Timers are not kept in `kv` because an object can have only one `kv.list`
 * iterator at a time: ours would invalidate the app's if it set a timer for each of its keys.
 */
const TABLE = "conclave.timers";
const COLUMNS = "name TEXT PRIMARY KEY, dueAt REAL NOT NULL, attempts INTEGER NOT NULL";

/** The maximum number of timers per object. Finding the earliest one scans the whole table. */
export const TIMERS_MAX = 1_000;
const NAME_LENGTH_MAX = 256;

/**
 * The maximum number of attempts per timer. With backoff they span almost a day, so that a timer survives an outage or
 * a bad deploy.
 */
export const ATTEMPTS_MAX = 15;
const RETRY_MS = { first: 10_000, longest: 6 * HOUR_MS };

interface Timer {
  readonly name: string;
  /** When the next attempt is due, in milliseconds since the epoch. */
  readonly dueAt: number;
  /** The number of attempts started since the app set the timer. */
  readonly attempts: number;
}

function checkName(name: unknown): void {
  if (typeof name !== "string" || name === "" || name.length > NAME_LENGTH_MAX)
    throw invalidOptionsError(`a timer's name must be 1 to ${NAME_LENGTH_MAX} characters long`);
  checkWellFormed(name, "a timer's name");
}

export class Timers {
  readonly #sql: ObjectStorage["sql"];

  constructor({ sql }: ObjectStorage) {
    this.#sql = sql;
  }

  /** When the earliest timer is due, in milliseconds since the epoch, or `Infinity` if there is none. */
  get dueAt(): number {
    return this.#earliest()?.dueAt ?? Infinity;
  }

  /**
   * Sets a timer, replacing any with the same name.
   *
   * @throws `invalid-options` for an invalid name or time, or `resource-exhausted` if there are too many timers.
   */
  set(name: string, at: number | Date): void {
    const dueAt = isDate(at) ? at.getTime() : at;
    checkName(name);
    if (!Number.isFinite(dueAt))
      throw invalidOptionsError("a timer's time must be a `Date` or milliseconds since the epoch");
    if (this.#read(name) === undefined && this.#count() >= TIMERS_MAX)
      throw new ConclaveError("resource-exhausted", `an object can have at most ${TIMERS_MAX} timers`);
    this.#write({ name, dueAt, attempts: 0 });
  }

  /**
   * Deletes a timer, if it exists.
   *
   * @throws `invalid-options` for an invalid name.
   */
  delete(name: string): void {
    checkName(name);
    this.#query(`DELETE FROM "${TABLE}" WHERE name = ?`, name);
  }

  /** Makes one attempt to fire the earliest timer, if it is due. Calls must not overlap. */
  async fireNext(
    handle: (name: string) => Promise<void>,
    onError: (error: unknown, ids: LogFields) => void,
  ): Promise<void> {
    const timer = this.#earliest();
    if (timer === undefined || timer.dueAt > Date.now()) return;
    const { name } = timer;
    if (timer.attempts >= ATTEMPTS_MAX) {
      this.delete(name);
      return onError(new Error(`a timer was deleted after failing ${ATTEMPTS_MAX} times`), { timer: name });
    }
    const attempts = timer.attempts + 1;
    // The app may set or delete this timer while its handler runs.
    const isUnchanged = () => this.#read(name)?.attempts === attempts;
    // Record the attempt as failed before it starts, so that backoff also applies if it resets the object.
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
    this.#write({ name, dueAt: Date.now() + waitMs, attempts });
  }

  #earliest(): Timer | undefined {
    return this.#query<Timer>(`SELECT * FROM "${TABLE}" ORDER BY dueAt, name LIMIT 1`);
  }

  #count(): number {
    return this.#query<{ count: number }>(`SELECT count(*) AS count FROM "${TABLE}"`)?.count ?? 0;
  }

  #read(name: string): Timer | undefined {
    return this.#query<Timer>(`SELECT * FROM "${TABLE}" WHERE name = ?`, name);
  }

  #write({ name, dueAt, attempts }: Timer): void {
    this.#sql.exec(`CREATE TABLE IF NOT EXISTS "${TABLE}" (${COLUMNS}) WITHOUT ROWID`);
    this.#sql.exec(`INSERT OR REPLACE INTO "${TABLE}" VALUES (?, ?, ?)`, name, dueAt, attempts);
  }

  /**
   * Runs a statement and returns its first row, if any. The table does not exist before the first timer is set, or
   * after the app calls `deleteAll`. That call cannot be observed, so `hasTable` cannot be cached.
   */
  #query<Row>(statement: string, ...values: unknown[]): Row | undefined {
    const hasTable = this.#sql.exec("SELECT 1 FROM sqlite_master WHERE name = ?", TABLE).toArray().length > 0;
    return hasTable ? (this.#sql.exec(statement, ...values).toArray()[0] as Row | undefined) : undefined;
  }
}
