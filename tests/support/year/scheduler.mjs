// @ts-nocheck
// A discrete-event scheduler: virtual time, and the seeded choices of every delay.

import assert from "node:assert/strict";
import { seededRandom } from "../random.mjs";

export const SECOND = 1_000;
export const MINUTE = 60_000;
export const HOUR = 3_600_000;
export const DAY = 86_400_000;

/** More tasks than this in one `advance` are a busy loop. */
const TASKS_MAX = 200_000;

/** A tick that is queued from a microtask runs when no microtask is left. */
const microtasksDone = () => new Promise((resolve) => process.nextTick(resolve));

export class Scheduler {
  /** Milliseconds since the epoch. */
  now = Date.UTC(2027, 0, 1, 9);
  /** The next task is the last. */
  #tasks = [];
  #ticks = 0;

  constructor(seed) {
    this.draw = seededRandom(seed);
  }

  /** Returns a growing number. */
  tick() {
    return (this.#ticks += 1);
  }

  /** Runs `run` after the tasks that are due by then. Returns the function that cancels it. */
  after(delayMs, run) {
    const task = { at: this.now + Math.max(Math.ceil(delayMs), 0), run };
    this.#tasks.splice(this.#tasks.findLastIndex(({ at }) => at > task.at) + 1, 0, task);
    return () => {
      const index = this.#tasks.lastIndexOf(task);
      if (index >= 0) this.#tasks.splice(index, 1);
    };
  }

  sleep(ms) {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  /** One way through the network. A few trips are slow, so that conversations overtake each other. */
  tripMs() {
    return this.draw(30) === 0 ? 300 + this.draw(1_200) : 10 + this.draw(90);
  }

  /** Lets time pass. All promises settle between two tasks. */
  async advance(ms) {
    const end = this.now + ms;
    await Promise.resolve();
    for (let count = 0; ; count++) {
      await microtasksDone();
      if (!(this.#tasks.at(-1)?.at <= end)) break;
      assert.ok(count < TASKS_MAX, "the app never rests");
      const { at, run } = this.#tasks.pop();
      this.now = at;
      run();
    }
    this.now = end;
  }
}
