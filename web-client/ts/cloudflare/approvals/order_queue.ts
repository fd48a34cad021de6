/**
 * Runs the attempts of all orders in the background, so that a slow action holds up neither the chat nor the app's
 * timers. An order has a job from its "Yes" until its outcome is posted, and that job is never dropped.
 */
import { isOrderPending, type Order } from "../../agents/rules/order.js";
import type { ObjectStorage } from "../../hosts/durable_object/storage.js";
import { backoffMs, DAY_MS } from "../../rules/util/time.js";
import { type JobContext, JobQueue, type Slots } from "../jobs/job_queue.js";
import { type Job, JobTable } from "../jobs/job_table.js";
import { type ApprovalParts, attemptOrder } from "./order_attempt.js";
import { postNotice, postOutcome } from "./order_posting.js";
import { isDelayed, nextAttemptAt } from "./rules/retries.js";

/** New orders go before retries, so that actions that keep hanging delay a new order by at most one attempt. */
const LIMITS = { jobsMax: 1_000, yieldsAfter: 1, failingAfter: 15 };
/** The backoff after a reset, or a failure to post the outcome. A failed action follows `nextAttemptAt` instead. */
const RETRY_MS = { first: 5_000, longest: DAY_MS };

/** In 0.9.0, and in the starter's own code before it, an order had a timer named after its id. */
const TIMER_PREFIX = "order:";

export class OrderQueue extends JobQueue {
  readonly #timers: JobTable;
  readonly #parts: ApprovalParts;

  constructor(storage: ObjectStorage, parts: ApprovalParts, concurrency: number) {
    super(storage, "order", { ...LIMITS, concurrency });
    this.#timers = new JobTable(storage, "timer");
    this.#parts = parts;
  }

  /** Turns the orders' former timers into jobs. Without `Approvals`, a timer with such a name is the app's own. */
  takeOverTimers(): void {
    for (const { name, dueAt } of this.#timers.select<Job>("name, dueAt", "name GLOB ?", `${TIMER_PREFIX}pit_*`)) {
      this.table.put({ name: name.slice(TIMER_PREFIX.length), dueAt, attempts: 0, state: null });
      this.#timers.delete(name);
    }
  }

  /** Stores an order together with its job. Throws `resource-exhausted`, and stores neither, if there are too many. */
  place(order: Order): void {
    this.schedule({ name: order.id, dueAt: order.approvedAt, attempts: 0, state: null });
    this.#parts.store.add(order);
  }

  protected slots({ slots }: JobContext): Slots {
    return slots.background;
  }

  protected postponed(job: Job, now: number): Job {
    return { ...job, dueAt: now + backoffMs(RETRY_MS, job.attempts) };
  }

  protected async perform(job: Job, { endpoint, closing, onError }: JobContext): Promise<void> {
    const id = job.name;
    const step = { ...this.#parts, endpoint, signal: closing };
    await attemptOrder(id, step).catch((error: unknown) => {
      closing.throwIfAborted();
      onError(error, { order: id });
    });
    const order = this.#parts.store.get(id);
    if (order !== undefined && isOrderPending(order.status)) {
      // This restarts the backoff, but one attempt keeps the job behind new orders.
      if (this.current(job)) this.table.put({ ...job, dueAt: nextAttemptAt(order, Date.now()), attempts: 1 });
      if (isDelayed(order, Date.now())) await postNotice(order, "delayed", step);
      return;
    }
    if (order !== undefined) await postOutcome(order, step);
    this.table.delete(id);
  }
}
