/**
 * A cache for Registry lookups, with a timeout, so that a slow or unreachable Registry cannot keep a conversation from
 * rendering.
 *
 * Concurrent readers share one lookup. After the timeout they get `undefined`, and `onChange` fires when the late
 * result arrives. A timeout or failure starts a cooldown. A failed lookup is not retried while the endpoint is offline,
 * and a retired device is offline permanently.
 */
import type { Log } from "../rules/log/log.js";
import { Deferred } from "../rules/util/deferred.js";
import type { OwnedStore } from "../store/owned_store.js";
import type { Clock } from "../time/clock.js";

/**
 * How long a reader waits for a lookup. During a cooldown, the timeout is just long enough for a result from the local
 * store.
 */
const TIMEOUT_MS = { usual: 3_000, inCooldown: 100 };
/**
 * The length of the cooldown after a lookup times out or fails. A failed lookup is not retried until its cooldown ends.
 */
const COOLDOWN_MS = 10_000;
const ENTRIES_MAX = 65_536;

export class LookupCache {
  readonly #results = new Map<string, Promise<unknown>>();
  readonly #log: Log;
  readonly #clock: Clock;
  readonly #isOffline: () => boolean;
  readonly #onChange: (key: string) => void;
  readonly #cooldowns = new Set<() => void>();
  /** The retries that were postponed because the endpoint was offline when their cooldown ended. */
  readonly #postponed: (() => void)[] = [];
  #isClosed = false;

  /** `onChange` is called with a lookup's key when readers that received `undefined` for it should read again. */
  constructor(store: Pick<OwnedStore, "log" | "clock" | "state">, onChange: (key: string) => void) {
    this.#log = store.log;
    this.#clock = store.clock;
    this.#isOffline = () => store.state.connection.state === "offline";
    this.#onChange = onChange;
  }

  /**
   * Returns the cached result for `key`, calling `lookUp` on a miss. Resolves with `undefined` if the lookup has timed
   * out or failed.
   */
  get<T>(key: string, lookUp: () => Promise<T>): Promise<T | undefined> {
    if (this.#results.size >= ENTRIES_MAX) this.#results.clear();
    if (!this.#results.has(key)) this.#lookUp(key, lookUp);
    return this.#results.get(key) as Promise<T | undefined>;
  }

  /** Invalidates the entries whose keys start with `prefix`. */
  invalidatePrefix(prefix: string): void {
    for (const key of this.#results.keys()) if (key.startsWith(prefix)) this.#results.delete(key);
  }

  /** Runs the postponed retries. Call it when the endpoint is back online. */
  resume(): void {
    for (const retry of this.#postponed.splice(0)) retry();
  }

  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#cooldowns) cancel();
  }

  #lookUp(key: string, lookUp: () => Promise<unknown>): void {
    const { promise, resolve } = new Deferred<unknown>();
    this.#results.set(key, promise);
    let isLate = false;
    const giveUp = (): void => {
      isLate = true;
      resolve(undefined);
      this.#startCooldown(() => undefined);
    };
    const cancel = this.#clock.startTimer(giveUp, this.#cooldowns.size > 0 ? TIMEOUT_MS.inCooldown : TIMEOUT_MS.usual);
    const replace = (result: Promise<unknown> | undefined): void => {
      if (this.#results.get(key) !== promise) return;
      if (result === undefined) this.#results.delete(key);
      else this.#results.set(key, result);
      this.#onChange(key);
    };
    const lookup = lookUp().finally(cancel);
    lookup.then(
      (result) => (isLate ? replace(lookup) : resolve(result)),
      (error: unknown) => {
        this.#log.logFailure("looking up a user", error);
        resolve(undefined);
        const retry = (): void => replace(undefined);
        this.#startCooldown(() => (this.#isOffline() ? this.#postponed.push(retry) : retry()));
      },
    );
  }

  #startCooldown(then: () => void): void {
    if (this.#isClosed) return;
    const cancel = this.#clock.startTimer(() => {
      this.#cooldowns.delete(cancel);
      then();
    }, COOLDOWN_MS);
    this.#cooldowns.add(cancel);
  }
}
