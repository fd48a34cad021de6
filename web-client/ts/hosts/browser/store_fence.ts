/**
 * Keeps an engine away from a store that another tab has taken from it. A suspended tab learns that it has lost the
 * store's lock only some time after it wakes, so the lock alone cannot stop it.
 *
 * The store therefore holds a *term*, a fencing token that every transaction of the store owner checks. A new owner
 * replaces the term if an earlier one may still be running. Otherwise it adopts the stored term, so that opening a
 * store normally writes nothing and works on a full disk.
 */
import { ConclaveError } from "../../rules/errors.js";
import type { Database, TableRow } from "../host.js";
import { readRows } from "../row_access.js";
import { rowAt } from "../row_lookups.js";

/** The table that holds the store's own named values; see `src/store/mod.rs`. */
const TABLE = "local";
export const TERM_KEY = ["term"];
const TERM = rowAt(TABLE, TERM_KEY);

/**
 * How long a check of the lock stays valid. It must be shorter than the silence after which another tab takes the lock;
 * see `owner_watchdog.ts`.
 */
export const LEASE_MS = 3_000;

/**
 * An engine's hold on the store's lock. It is `contested` if the engine has the lock, but one that lost it has not
 * stopped yet.
 */
export type Standing = "sole" | "contested" | "lost";

const decodeTerm = ([row]: readonly TableRow[] = []): string =>
  new TextDecoder().decode(row?.[1] as Uint8Array | undefined);

/** The fence for one period of owning a store. */
export class StoreFence {
  readonly #queryStanding: () => Promise<Standing>;
  readonly #onLost: () => void;
  #term: Promise<string> | undefined;
  #lease: { readonly since: number; readonly standing: Promise<Standing> } | undefined;

  /**
   * `queryStanding` asks the browser who holds the lock. `onLost` is called whenever the fence refuses something,
   * before the refusal is reported.
   */
  constructor(queryStanding: () => Promise<Standing>, onLost: () => void) {
    this.#queryStanding = queryStanding;
    this.#onLost = onLost;
  }

  /**
   * Makes every transaction on `database` fail with `closed` once another engine has claimed the store. The first call
   * claims the store for this engine. Closes the database if that fails.
   */
  async guard(database: Database): Promise<void> {
    if (!database.tables.includes(TABLE)) return;
    const term = await (this.#term ??= this.#claim(database)).catch((thrown: unknown) => {
      database.close();
      throw thrown;
    });
    const transact = database.transact.bind(database);
    database.transact = (isWrite, tables, lookups, decide) =>
      transact(isWrite, [...new Set([...tables, TABLE])], [TERM, ...lookups], ([stored, ...results]) =>
        decodeTerm(stored) === term ? decide(results) : this.#refuse(),
      );
  }

  /**
   * Checks that the engine still holds the lock, before it does something that involves no transaction.
   *
   * @throws {@link ConclaveError} `closed` if it does not.
   */
  async confirm(): Promise<void> {
    do {
      if (this.#lease === undefined || !this.#isLeaseValid)
        this.#lease = { since: Date.now(), standing: this.#queryStanding() };
      if ((await this.#lease.standing) === "lost") this.#refuse();
      // The tab may have been suspended while the answer was on its way.
    } while (!this.#isLeaseValid);
  }

  /** Uses the wall clock, because `performance.now` can stand still while a device sleeps. */
  get #isLeaseValid(): boolean {
    return Math.abs(Date.now() - (this.#lease?.since ?? Infinity)) < LEASE_MS;
  }

  /**
   * Returns this engine's term. The stored term is read before the lock is checked, and replaced only if it is
   * unchanged, so a tab that is suspended at any point here cannot adopt or overwrite its successor's term.
   */
  async #claim(database: Database): Promise<string> {
    for (;;) {
      const previous = decodeTerm(await readRows(database, TERM));
      const standing = await this.#queryStanding();
      if (standing === "lost") this.#refuse();
      if (standing === "sole") return previous;
      const term = crypto.randomUUID();
      let isUnchanged = false;
      await database.transact(true, [TABLE], [TERM], ([stored]) => {
        isUnchanged = decodeTerm(stored) === previous;
        return isUnchanged ? [[TABLE, TERM_KEY, new TextEncoder().encode(term)]] : [];
      });
      if (isUnchanged) return term;
    }
  }

  #refuse(): never {
    this.#onLost();
    throw new ConclaveError("closed", "another tab has taken over the store");
  }
}
