// @ts-nocheck
// A discrete-event scheduler that provides virtual time and draws every random delay from a seed.

import assert from "node:assert/strict";
import { seededRandom } from "../random.mjs";

export const SECOND = 1_000;
export const MINUTE = 60_000;
export const HOUR = 3_600_000;
export const DAY = 86_400_000;

/** The maximum number of tasks in one `advance` call. Exceeding it indicates a busy loop. */
const TASKS_MAX = 200_000;

/**
 * Resolves once the microtask queue is empty. This works because a `nextTick` callback queued from a microtask runs
 * after all remaining microtasks.
 */
const microtasksDone = () => new Promise((resolve) => process.nextTick(resolve));

export class Scheduler {
  /** The current virtual time, in milliseconds since the epoch. */
  now = Date.UTC(2027, 0, 1, 9);
  /** The pending tasks in reverse order, so the next one to run is at the end. */
  #tasks = [];
  #ticks = 0;

  constructor(seed) {
    this.draw = seededRandom(seed);
  }

  /** Increments a counter and returns its new value. */
  tick() {
    return (this.#ticks += 1);
  }

  /** Schedules `run` in `delayMs`, after any tasks already due by that time. Returns a function that cancels it. */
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

  /**
   * Returns a random one-way network latency. About 1 trip in 30 is slow, so that messages in different conversations
   * can arrive out of order.
   */
  tripMs() {
    return this.draw(30) === 0 ? 300 + this.draw(1_200) : 10 + this.draw(90);
  }

  /** Advances virtual time by `ms`, running the tasks that become due. The microtask queue is drained between tasks. */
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
