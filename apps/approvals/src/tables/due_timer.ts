/**
 * A deadline or a retry must also happen after a restart, so it is stored in an index that is sorted by time on the deployment's clock.
 * This timer runs the work of such indexes when it is due.
 */
import { CoalescingTask, type ExtendedEndpoint, inParallel } from "@conclave/client/extension";
import { firstTime, scan, timeIn } from "./table.js";

/** The delay for overdue work. It is usually running already, here or in another tab, and a failing store must not cause a busy loop. */
const OVERDUE_WAIT_MS = 2_000;

export class DueTimer {
  readonly #endpoint: ExtendedEndpoint;
  readonly #indexes: readonly string[];
  readonly #work: (target: string) => Promise<unknown>;
  readonly #logFailure: (error: unknown) => undefined;
  readonly #runs = new CoalescingTask(() => this.#runDue());
  readonly #updates = new CoalescingTask(() => this.#setTimer());
  /** `firesAt` is on the monotonic clock, as the timer is. A new offset of the clock, or a sleep, changes when the work is due there. */
  #timer: { readonly firesAt: number; cancel(): void } | "stopped" | undefined;

  /** `work` must move or delete its target's index entry. Until it has, it is called again. */
  constructor(endpoint: ExtendedEndpoint, indexes: readonly string[], work: (target: string) => Promise<unknown>) {
    this.#endpoint = endpoint;
    this.#indexes = indexes;
    this.#work = work;
    this.#logFailure = endpoint.log.onFailure("scheduled work", { index: indexes[0] });
  }

  /** Runs what is due now, and sets the timer. Never rejects. */
  run(): Promise<void> {
    return this.#runs.run().catch(this.#logFailure);
  }

  /** Call it when an index may have changed. */
  update(): void {
    this.#updates.run().catch(this.#logFailure);
  }

  stop(): void {
    if (typeof this.#timer === "object") this.#timer.cancel();
    this.#timer = "stopped";
  }

  async #runDue(): Promise<void> {
    try {
      await inParallel(this.#dueTargets(), (target) => this.#work(target).catch(this.#logFailure));
    } finally {
      await this.#updates.run();
    }
  }

  async *#dueTargets(): AsyncGenerator<string, undefined> {
    const now = await this.#endpoint.checkedNow();
    for (const index of this.#indexes)
      for await (const entry of scan(this.#endpoint, index)) {
        if (timeIn(entry) > now) break;
        yield entry.target;
      }
  }

  /** The timer is never moved later, so constant changes cannot postpone overdue work. */
  async #setTimer(): Promise<void> {
    const first = Math.min(...(await Promise.all(this.#indexes.map((index) => firstTime(this.#endpoint, index)))));
    const now = await this.#endpoint.checkedNow();
    const delayMs = first < now ? OVERDUE_WAIT_MS : first - now;
    const firesAt = this.#endpoint.clock.monotonic() + delayMs;
    if (this.#timer === "stopped" || firesAt >= (this.#timer?.firesAt ?? Infinity)) return;
    this.#timer?.cancel();
    const fire = (): void => {
      this.#timer = undefined;
      void this.run();
    };
    this.#timer = { firesAt, cancel: this.#endpoint.clock.startTimer(fire, delayMs) };
  }
}
