/**
 * Runs the attempts of all orders in the background, so that a slow action holds up neither the chat nor the app's
 * timers. Start at `place`.
 *
 * The queue of attempts is only in memory. What survives a crash is each order's timer, which is set before every
 * attempt and deleted once the outcome is posted.
 */
import { isOrderPending, type Order } from "../../agents/rules/order.js";
import type { Endpoint } from "../../endpoint/endpoint.js";
import type { TimerContext } from "../timer_context.js";
import type { AgentLink } from "./agent_link.js";
import { type ApprovalParts, attemptOrder, withStepTimeout } from "./order_attempt.js";
import { OrderPoster } from "./order_poster.js";
import { AttemptQueue } from "./rules/attempt_queue.js";
import { isDelayed, nextAttemptAt, retryDeadline } from "./rules/retries.js";

/** An order's timer is named after its id, which is a post's hash, as it was in the starter of 0.8.0. */
const TIMER_PREFIX = "order:";
export const isOrderTimer = (name: string): boolean => name.startsWith(`${TIMER_PREFIX}pit_`);

export class OrderRunner {
  readonly #agent: AgentLink;
  readonly #parts: ApprovalParts;
  readonly #queue: AttemptQueue;

  constructor(agent: AgentLink, parts: ApprovalParts, concurrency: number) {
    this.#agent = agent;
    this.#parts = parts;
    this.#queue = new AttemptQueue(concurrency);
  }

  /**
   * Stores an order together with its timer, and starts it. Resolves with `false`, and stores nothing, if the timer
   * cannot be set.
   */
  async place(order: Order): Promise<boolean> {
    this.#parts.store.add(order);
    try {
      await this.#agent.setTimer(TIMER_PREFIX + order.id, nextAttemptAt(order, Date.now()));
    } catch (error) {
      this.#parts.store.delete(order.id);
      this.#agent.onError(error, { order: order.id });
      return false;
    }
    this.#enqueue(order, "new");
    return true;
  }

  /** Starts the next attempt of the order that the timer belongs to, and returns without waiting for it. */
  async onTimer(name: string, { endpoint, signal }: TimerContext): Promise<void> {
    const order = this.#parts.store.get(name.slice(TIMER_PREFIX.length));
    if (order === undefined) return;
    // An outcome that could not be posted is retried here, so that the operator learns of a timer that keeps failing.
    if (!isOrderPending(order.status) && !this.#queue.has(order.id))
      return new OrderPoster(this.#parts, endpoint, signal).postOutcome(order);
    await this.#agent.setTimer(name, nextAttemptAt(order, Date.now()));
    this.#enqueue(order, "retry");
  }

  #enqueue(order: Order, kind: "new" | "retry"): void {
    if (this.#queue.has(order.id)) return;
    if (this.#queue.add(order.id, kind)) return void this.#runAttempts(order.id);
    if (kind === "retry") return;
    const notify = (endpoint: Endpoint, closing: AbortSignal) =>
      withStepTimeout(closing, (signal) => new OrderPoster(this.#parts, endpoint, signal).postNotice(order, "waiting"));
    void this.#agent.runTask(notify, { order: order.id });
  }

  /** Attempts one order, and then each waiting order that the queue hands over. */
  async #runAttempts(first: string): Promise<void> {
    for (let next: string | undefined = first; next !== undefined; next = this.#queue.finish(next)) {
      const id = next;
      await this.#agent.runTask((endpoint, closing) => this.#attempt(id, endpoint, closing), { order: id });
    }
  }

  async #attempt(id: string, endpoint: Endpoint, closing: AbortSignal): Promise<void> {
    try {
      await attemptOrder(this.#parts, id, endpoint, closing);
    } catch (error) {
      closing.throwIfAborted();
      this.#agent.onError(error, { order: id });
    }
    await withStepTimeout(closing, (signal) => this.#followUp(id, new OrderPoster(this.#parts, endpoint, signal)));
  }

  /** Posts the outcome if the order has ended, and otherwise schedules its next attempt. */
  async #followUp(id: string, poster: OrderPoster): Promise<void> {
    const timer = TIMER_PREFIX + id;
    const order = this.#parts.store.get(id);
    if (order !== undefined && isOrderPending(order.status)) {
      if (isDelayed(order, Date.now())) await poster.postNotice(order, "delayed");
      // This comes last, because a timer that fires while its order is still in the queue is only set again.
      return this.#agent.setTimer(timer, Math.min(nextAttemptAt(order, Date.now()), retryDeadline(order)));
    }
    if (order !== undefined) await poster.postOutcome(order);
    this.#agent.deleteTimer(timer);
  }
}
