/** Keeps the answers to questions that may need the network, so that a slow or absent Registry cannot stop a thread from showing. */
import { Deferred } from "../../rules/util/deferred.js";
import { startTimer } from "../../endpoint/index.js";

/** How long a reader waits for an answer. After one was late, the next readers wait only for what is stored. */
const TIMEOUT_MS = { usual: 3_000, inCooldown: 100 };
/** How long after a late answer the patience is short, and a failed question is not asked again. */
const COOLDOWN_MS = 10_000;
const ENTRIES_MAX = 65_536;

export class LookupCache {
  readonly #results = new Map<string, Promise<unknown>>();
  readonly #onChange: () => void;
  readonly #cooldowns = new Set<() => void>();
  #isClosed = false;

  /** `onChange` is called when a question that had no answer should be asked again. */
  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** Returns the answer that is kept under `key`, or asks. `undefined` means that there is none yet. */
  get<T>(key: string, lookUp: () => Promise<T>): Promise<T | undefined> {
    if (this.#results.size >= ENTRIES_MAX) this.#results.clear();
    if (!this.#results.has(key)) this.#lookUp(key, lookUp);
    return this.#results.get(key) as Promise<T | undefined>;
  }

  /** Forgets the answers whose keys begin with `prefix`. */
  forget(prefix: string): void {
    for (const key of this.#results.keys()) if (key.startsWith(prefix)) this.#results.delete(key);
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
    const cancel = startTimer(giveUp, this.#cooldowns.size > 0 ? TIMEOUT_MS.inCooldown : TIMEOUT_MS.usual);
    const replace = (result: Promise<unknown> | undefined): void => {
      if (this.#results.get(key) !== promise) return;
      if (result === undefined) this.#results.delete(key);
      else this.#results.set(key, result);
      this.#onChange();
    };
    const lookup = lookUp().finally(cancel);
    lookup.then(
      (result) => (isLate ? replace(lookup) : resolve(result)),
      () => {
        resolve(undefined);
        this.#startCooldown(() => replace(undefined));
      },
    );
  }

  #startCooldown(then: () => void): void {
    if (this.#isClosed) return;
    const cancel = startTimer(() => {
      this.#cooldowns.delete(cancel);
      then();
    }, COOLDOWN_MS);
    this.#cooldowns.add(cancel);
  }
}
