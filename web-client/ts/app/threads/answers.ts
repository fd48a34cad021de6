/** Keeps the answers to questions that may need the network, so that a slow or absent Registry cannot stop a thread from showing. */
import { Deferred } from "../../rules/util/deferred.js";
import { startTimer } from "../../endpoint/index.js";

/** How long a reader waits for an answer. After one was late, the next readers wait only for what is stored. */
const PATIENCE_MS = { usual: 3_000, afterLate: 100 };
/** How long after a late answer the patience is short, and a failed question is not asked again. */
const PAUSE_MS = 10_000;
const ANSWERS_MAX = 65_536;

export class Answers {
  readonly #answers = new Map<string, Promise<unknown>>();
  readonly #onChange: () => void;
  readonly #pauses = new Set<() => void>();
  #isClosed = false;

  /** `onChange` is called when a question that had no answer should be asked again. */
  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** Returns the answer that is kept under `key`, or asks. `undefined` means that there is none yet. */
  get<T>(key: string, ask: () => Promise<T>): Promise<T | undefined> {
    if (this.#answers.size >= ANSWERS_MAX) this.#answers.clear();
    if (!this.#answers.has(key)) this.#ask(key, ask);
    return this.#answers.get(key) as Promise<T | undefined>;
  }

  /** Forgets the answers whose keys begin with `prefix`. */
  forget(prefix: string): void {
    for (const key of this.#answers.keys()) if (key.startsWith(prefix)) this.#answers.delete(key);
  }

  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#pauses) cancel();
  }

  #ask(key: string, ask: () => Promise<unknown>): void {
    const { promise, resolve } = new Deferred<unknown>();
    this.#answers.set(key, promise);
    let isLate = false;
    const giveUp = (): void => {
      isLate = true;
      resolve(undefined);
      this.#pause(() => undefined);
    };
    const cancel = startTimer(giveUp, this.#pauses.size > 0 ? PATIENCE_MS.afterLate : PATIENCE_MS.usual);
    const replace = (answer: Promise<unknown> | undefined): void => {
      if (this.#answers.get(key) !== promise) return;
      if (answer === undefined) this.#answers.delete(key);
      else this.#answers.set(key, answer);
      this.#onChange();
    };
    const asking = ask().finally(cancel);
    asking.then(
      (answer) => (isLate ? replace(asking) : resolve(answer)),
      () => {
        resolve(undefined);
        this.#pause(() => replace(undefined));
      },
    );
  }

  #pause(then: () => void): void {
    if (this.#isClosed) return;
    const cancel = startTimer(() => {
      this.#pauses.delete(cancel);
      then();
    }, PAUSE_MS);
    this.#pauses.add(cancel);
  }
}
