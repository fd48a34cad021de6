import pLimit, { type LimitFunction } from "p-limit";

/** Runs a limited number of tasks at once. A free slot goes to the oldest task of the lowest rank. */
export class Turns {
  readonly #inSlot: LimitFunction;
  /** The tasks that wait, by rank. */
  readonly #waiting: (() => Promise<void>)[][] = [];

  constructor(slots: number) {
    this.#inSlot = pLimit(slots);
  }

  /** Runs `task` in its turn. `rank` is a small whole number from 0. */
  take<T>(rank: number, task: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      (this.#waiting[rank] ??= []).push(() => task().then(resolve, reject));
      // Each task claims one slot, but the slot's task is chosen only when the slot is free.
      void this.#inSlot(() => this.#waiting.find((tasks) => tasks?.length > 0)?.shift()?.());
    });
  }
}
