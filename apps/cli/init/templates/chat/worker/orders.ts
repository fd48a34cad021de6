// Turns a user's "Yes" into an order, and carries it out: store the "Yes", create the receipt, run the action, and post
// the outcome. Everything after the first step runs in a timer, so that no outage can hold up the chat.

import { type Content, type Endpoint, type Message, type UserAddress, withContext } from "@conclave/client";
import type { Reply, TimerContext } from "@conclave/client/cloudflare";
import { type ActionContext, ActionFailure } from "./action.ts";
import { type ProposalChoice, delayPost, isPending, outcomePost, type Proposal } from "./order_posts.ts";
import { type Order, OrderStore } from "./order_store.ts";
import { ProposalTracker, resolveAction } from "./proposals.ts";
import { createReceipt } from "./receipt.ts";
import { DISTANCE_MAX } from "./receipt_range.ts";

/** The maximum number of unfinished orders per user. Each needs a timer, and an agent has at most 1,000. */
const PENDING_MAX = 3;

/** The timeout for one call of an action. It is short because timers fire one at a time. */
const RUN_MS_MAX = 10_000;

/** How long an order is retried, and the bounds on the pause between attempts. */
const RETRY_MS = { total: 3_600_000, shortest: 5_000, longest: 600_000 };

const REASON_LENGTH_MAX = 500;
const TIMER_PREFIX = "order:";

const NOT_OPEN =
  "That question is not open to you, so I have done nothing. You have one day to answer your latest question, and can answer it only once.";
const ASK_AGAIN = "I have done nothing. Please ask again.";
const ASK_ELSEWHERE = "I have done nothing. Please ask again in another conversation.";

/** The explanations of the warnings that every later receipt from the same conversation would have too. */
const LASTING_WARNINGS: Record<string, string> = {
  "inactive-signer": "A device in this conversation is retired or suspended.",
  "unclear-member": "The names in this group could be mistaken for others.",
};

/** The protected methods of the agent that this file needs. */
interface AgentHooks {
  setTimer(name: string, at: number): Promise<void>;
  onError(error: unknown, ids: { order: string }): void;
}

export class OrderProcessor {
  readonly #proposals: ProposalTracker;
  readonly #store: OrderStore;
  readonly #agent: AgentHooks;

  constructor({ kv, sql }: DurableObjectStorage, agent: AgentHooks) {
    this.#proposals = new ProposalTracker(kv);
    this.#store = new OrderStore(sql);
    this.#agent = agent;
  }

  /** Asks `from` to approve an action. See {@link ProposalTracker.open}. */
  propose(from: string, proposal: Proposal, request: Message, remark?: string): Reply {
    return this.#proposals.open(from, proposal, request, remark);
  }

  list(user: UserAddress, before: string | null) {
    return this.#store.list(user, before);
  }

  receipt(user: UserAddress, id: string) {
    return this.#store.receipt(user, id);
  }

  /** Deletes `user`'s open proposals, orders and receipts. */
  erase(user: UserAddress): void {
    this.#proposals.erase(user);
    this.#store.erase(user);
  }

  /** Handles a press of Yes or No. An accepted "Yes" gets no reply here, because the timer posts its outcome. */
  async handleChoice(
    endpoint: Endpoint,
    from: string,
    answer: Message,
    { replyTo, isYes }: ProposalChoice,
  ): Promise<Reply> {
    const { address, author, hash, postId } = answer;
    // The same answer may be redelivered after a crash, and must not place a second order.
    if (this.#store.get(hash)) return undefined;
    const open = await this.#proposals.find(endpoint, from, answer, replyTo);
    if (!open) return NOT_OPEN;
    const { position } = await endpoint.proof(address, postId, { author });
    // Only users have open proposals.
    const user = from as UserAddress;

    // There is no `await` before the timer is set, so these writes are committed atomically.
    this.#proposals.close(user, answer);
    if (!isYes) return "All right, I will not do it.";
    // With four or more members, a reply can be certified before its question. Its receipt would have a warning.
    if (position < open.position) return `Your answer was recorded before my question. ${ASK_AGAIN}`;
    if (position - open.position > DISTANCE_MAX) return `Too much has been said since that question. ${ASK_AGAIN}`;
    if (this.#store.countPending(user) >= PENDING_MAX)
      return `You already have ${PENDING_MAX} orders in progress, so I have done nothing. Ask again when one has finished.`;
    this.#store.add({
      id: hash,
      user,
      conversation: address,
      proposal: JSON.stringify(open.proposal),
      description: open.description,
      proposalPosition: open.position,
      yesPosition: position,
      approvedAt: Date.now(),
      status: "approved",
      reason: "",
    });
    try {
      await this.#agent.setTimer(TIMER_PREFIX + hash, Date.now());
      return undefined;
    } catch (error) {
      this.#store.delete(hash);
      this.#agent.onError(error, { order: hash });
      return "I am too busy to take this order, so I have done nothing. Please ask again later.";
    }
  }

  /**
   * Makes one attempt to finish the order that the timer `name` belongs to. Each step is stored, so the next attempt
   * resumes where this one stopped. The order is read again after each `await`, because its user may have been erased.
   */
  async onTimer(name: string, context: TimerContext): Promise<void> {
    if (!name.startsWith(TIMER_PREFIX)) return;
    const id = name.slice(TIMER_PREFIX.length);
    await this.#advance(id, context).catch((error) => this.#agent.onError(error, { order: id }));

    const order = this.#store.get(id);
    if (!order) return;
    if (!isPending(order.status)) return this.#post(context, order, id, outcomePost(order));
    // Exponential backoff: each pause equals the order's age.
    const ageMs = Date.now() - order.approvedAt;
    const pauseMs = Math.min(Math.max(ageMs, RETRY_MS.shortest), RETRY_MS.longest);
    await this.#agent.setTimer(name, Math.min(Date.now() + pauseMs, retryDeadline(order)));
    // A delay of a few seconds is not worth a post.
    if (ageMs >= RETRY_MS.shortest) await this.#post(context, order, `${id}:delayed`, delayPost(order));
  }

  async #advance(id: string, context: TimerContext): Promise<void> {
    const order = this.#store.get(id);
    if (!order || !isPending(order.status)) return;
    // Check the deadline first, so that it also ends an order whose schema or `describe` throws.
    if (Date.now() >= retryDeadline(order)) return this.#abandon(order, "I could not finish this within an hour.");
    const action = resolveAction(JSON.parse(order.proposal));
    if (action?.description !== order.description)
      return this.#abandon(order, "The app has changed since you approved this.");
    if (order.status === "approved") await this.#storeReceipt(order, context);
    if (this.#store.get(id)?.status === "running") await this.#run(order, action.run, context);
  }

  /** Ends an order without a result. Once it is running, an earlier attempt may have taken effect. */
  #abandon({ id, status }: Order, reason: string): void {
    if (status === "approved") this.#store.finish(id, "cancelled", `${reason} ${ASK_AGAIN}`);
    else this.#store.finish(id, "unknown", `${reason} It may have happened, so check before you ask again.`);
  }

  /**
   * Stores the receipt, or cancels the order if the receipt has a warning. Otherwise a modified client could get the
   * action and leave you with a file that proves nothing. A retired or suspended device also causes a warning.
   */
  async #storeReceipt(order: Order, { endpoint, signal }: TimerContext): Promise<void> {
    const receipt = await createReceipt(endpoint, order, signal);
    signal.throwIfAborted();
    if (!receipt) return;
    const { file, warnings } = receipt;
    if (warnings.length === 0) return this.#store.start(order.id, file);
    console.warn(`Cancelled the order ${order.id}, because its receipt has these warnings: ${warnings.join(", ")}`);
    const lasting = warnings.map((warning) => LASTING_WARNINGS[warning]).find(Boolean);
    if (lasting) this.#store.finish(order.id, "cancelled", `${lasting} ${ASK_ELSEWHERE}`);
    else this.#abandon(order, "The receipt had a warning, so it would not prove your approval.");
  }

  async #run({ id, user }: Order, run: (context: ActionContext) => Promise<void>, context: TimerContext) {
    const signal = AbortSignal.any([context.signal, AbortSignal.timeout(RUN_MS_MAX)]);
    // Stop waiting at the timeout even if the action ignores its signal.
    const aborted = new Promise<void>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
    try {
      await Promise.race([aborted, run({ user, key: id, signal })]);
      this.#store.finish(id, "done");
    } catch (error) {
      if (!(error instanceof ActionFailure)) throw error;
      this.#store.finish(id, "failed", error.message.slice(0, REASON_LENGTH_MAX).toWellFormed());
    }
  }

  /** Posts a reply to the order's "Yes", at most once per `key`. */
  async #post({ endpoint, signal }: TimerContext, { id, conversation }: Order, key: string, body: Content) {
    const content = withContext(body, { at: await endpoint.checkedNow(), after: id, replyTo: id });
    if (this.#store.get(id)) await endpoint.sendOnce(conversation, key, content, { until: "stored", signal });
  }
}

const retryDeadline = ({ approvedAt }: Order) => approvedAt + RETRY_MS.total;
