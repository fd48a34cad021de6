/**
 * Stores the app's timers, and retries those whose handler fails. A Durable Object has only one alarm, which
 * `AgentObject` needs for itself, so timers are rows in the object's storage and the alarm is set for the earliest.
 * Start at `fireNext`.
 */
import { hasTable } from "./has_table.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { ConclaveError, invalidOptionsError } from "../rules/errors.js";
import { isDate } from "../rules/util/type_guards.js";
import type { LogFields } from "../rules/log/line.js";
import { backoffMs, DAY_MS, HOUR_MS } from "../rules/util/time.js";
import { checkWellFormed } from "../rules/util/unicode.js";

/**
 * The SQL table that holds one row per timer. Timers are not kept in `kv` because an object can have only one `kv.list`
 * iterator at a time: ours would invalidate the app's if it set a timer for each of its keys.
 */
const TABLE = "conclave.timers";
const COLUMNS = "name TEXT PRIMARY KEY, dueAt REAL NOT NULL, attempts INTEGER NOT NULL";

/** The maximum number of timers per object, not counting failing ones. Finding the earliest scans the whole table. */
export const TIMERS_MAX = 1_000;
/** The maximum number of failing timers per object. */
export const FAILING_TIMERS_MAX = 1_000;
const NAME_LENGTH_MAX = 256;

/**
 * The number of attempts with exponential backoff, which span almost a day. After these, a timer is *failing*, and is
 * retried daily.
 */
export const QUICK_ATTEMPTS = 15;
const RETRY_MS = { first: 10_000, longest: 6 * HOUR_MS };
/** The SQL condition for a failing timer. */
const IS_FAILING = `attempts >= ${QUICK_ATTEMPTS}`;

/** The `kv` key of the `DroppedTimers` record. */
const DROPPED_KEY = "conclave.dropped-timers";
/** How long dropped timers are reported, counted from the last one. */
const DROPPED_REPORT_MS = 30 * DAY_MS;
const REPORTED_NAMES_MAX = 5;

interface DroppedTimers {
  readonly count: number;
  readonly lastAt: number;
}

/** The timers that an operator needs to know about. */
export interface FailingTimers {
  /** The number of timers that are retried daily. */
  readonly count: number;
  /** The names of the few that have failed most often. */
  readonly names: readonly string[];
  /** The number that were recently deleted because too many were failing. */
  readonly dropped: number;
}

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
  readonly #kv: ObjectStorage["kv"];

  constructor({ sql, kv }: ObjectStorage) {
    this.#sql = sql;
    this.#kv = kv;
  }

  /** When the earliest timer is due, in milliseconds since the epoch, or `Infinity` if there is none. */
  get dueAt(): number {
    return this.#query<Timer>(`SELECT * FROM "${TABLE}" ORDER BY dueAt LIMIT 1`)[0]?.dueAt ?? Infinity;
  }

  /** The timers that keep failing, for the agent's health check. */
  get failing(): FailingTimers {
    const names = this.#failingNames();
    return { count: names.length, names: names.slice(0, REPORTED_NAMES_MAX), dropped: this.#droppedCount() };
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
    const needsRoom = (this.#read(name)?.attempts ?? Infinity) >= QUICK_ATTEMPTS;
    if (needsRoom && this.#countNotFailing() >= TIMERS_MAX)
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

  /** Makes one attempt to fire the earliest timer that is due. Failing timers come last. Calls must not overlap. */
  async fireNext(
    handle: (name: string) => Promise<void>,
    onError: (error: unknown, ids: LogFields) => void,
  ): Promise<void> {
    const [timer] = this.#query<Timer>(
      `SELECT * FROM "${TABLE}" WHERE dueAt <= ? ORDER BY ${IS_FAILING}, dueAt, name LIMIT 1`,
      Date.now(),
    );
    if (timer === undefined) return;
    const { name } = timer;
    const attempts = timer.attempts + 1;
    // An attempt that resets the object never reaches the check below.
    if (attempts === QUICK_ATTEMPTS) this.#dropExcess(onError);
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
      if (attempts === QUICK_ATTEMPTS) this.#dropExcess(onError);
    }
  }

  #backOff(name: string, attempts: number): void {
    const waitMs = attempts < QUICK_ATTEMPTS ? backoffMs(RETRY_MS, attempts) : DAY_MS;
    this.#write({ name, dueAt: Date.now() + waitMs, attempts });
  }

  /** Enforces `FAILING_TIMERS_MAX` by deleting the timers that have failed most often, and reports each one. */
  #dropExcess(onError: (error: unknown, ids: LogFields) => void): void {
    for (const name of this.#failingNames().slice(0, -FAILING_TIMERS_MAX)) {
      this.delete(name);
      this.#kv.put(DROPPED_KEY, { count: this.#droppedCount() + 1, lastAt: Date.now() } satisfies DroppedTimers);
      onError(new Error(`a timer was deleted because more than ${FAILING_TIMERS_MAX} keep failing`), { timer: name });
    }
  }

  #droppedCount(): number {
    const dropped = this.#kv.get<DroppedTimers>(DROPPED_KEY);
    return dropped !== undefined && Date.now() - dropped.lastAt < DROPPED_REPORT_MS ? dropped.count : 0;
  }

  /** Returns the names of the failing timers, starting with the one that has failed most often. */
  #failingNames(): string[] {
    const statement = `SELECT name FROM "${TABLE}" WHERE ${IS_FAILING} ORDER BY attempts DESC, dueAt, name`;
    return this.#query<Pick<Timer, "name">>(statement).map(({ name }) => name);
  }

  #countNotFailing(): number {
    const statement = `SELECT count(*) AS count FROM "${TABLE}" WHERE NOT ${IS_FAILING}`;
    return this.#query<{ count: number }>(statement)[0]?.count ?? 0;
  }

  #read(name: string): Timer | undefined {
    return this.#query<Timer>(`SELECT * FROM "${TABLE}" WHERE name = ?`, name)[0];
  }

  #write({ name, dueAt, attempts }: Timer): void {
    this.#sql.exec(`CREATE TABLE IF NOT EXISTS "${TABLE}" (${COLUMNS}) WITHOUT ROWID`);
    this.#sql.exec(`INSERT OR REPLACE INTO "${TABLE}" VALUES (?, ?, ?)`, name, dueAt, attempts);
  }

  /**
   * Runs a statement and returns its rows. The table does not exist before the first timer is set, or
   * after the app calls `deleteAll`.
   */
  #query<Row>(statement: string, ...values: unknown[]): Row[] {
    return hasTable(this.#sql, TABLE) ? (this.#sql.exec(statement, ...values).toArray() as Row[]) : [];
  }
}
