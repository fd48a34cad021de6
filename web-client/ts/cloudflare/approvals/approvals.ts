/**
 * `Approvals` is the public class with which an agent asks for approval. This file handles the conversation up to the
 * user's "Yes", and `OrderQueue` takes over from there.
 */
import type { Reply } from "../../agents/reply.js";
import type { Order, OrderPage } from "../../agents/rules/order.js";
import {
  type Proposal,
  PROPOSAL_LIMITS,
  type ProposalChoice,
  readChoice,
  readProposal,
} from "../../agents/rules/order_posts.js";
import type { MessageContext } from "../../agents/types.js";
import type { Endpoint } from "../../endpoint/endpoint.js";
import { isUser } from "../../rules/addresses.js";
import { invalidOptionsError } from "../../rules/errors.js";
import type { Message, UserAddress } from "../../rules/types.js";
import { createOptionCheck } from "../../rules/util/options.js";
import type { AgentObject } from "../agent_object.js";
import { type AgentLink, agentLinks } from "./agent_link.js";
import { isExpired, OpenProposals } from "./open_proposals.js";
import type { ApprovalParts } from "./order_attempt.js";
import { postNotice } from "./order_posting.js";
import { OrderQueue } from "./order_queue.js";
import { OrderStore } from "./order_store.js";
import { type Action, checkActions, descriptionOf, resolveAction, toStoredProposal } from "./rules/actions.js";
import { explainNotOpen, findRefusal } from "./rules/answers.js";
import { invalidTermsReply, proposalPost } from "./rules/posts.js";
import { type ApprovalWording, checkWording } from "./rules/wording.js";

/** The number of connections that Cloudflare lets an object open at once. It would queue a seventh action's `fetch`. */
const DEFAULT_CONCURRENCY = 6;

/** How many posts are read to explain why a proposal is not open. */
const RECENT_POSTS = 100;

/** The options of {@link Approvals}. */
export interface ApprovalsOptions {
  /** The actions that the agent can propose, by name. */
  readonly actions: Readonly<Record<string, Action>>;
  /** The texts of the agent's posts. */
  readonly wording: ApprovalWording;
  /**
   * The maximum number of actions that run at once. The default is 6, because Cloudflare queues an object's requests
   * beyond six open connections. A new order that has to wait says so, and goes before any retry.
   */
  readonly concurrency?: number;
}

const checkNames = /* @__PURE__ */ createOptionCheck<ApprovalsOptions>({
  actions: true,
  wording: true,
  concurrency: true,
});

/**
 * Lets an {@link AgentObject} act only with a user's provable approval. The agent *proposes* an action, and the user's
 * "Yes" places an *order*. The class then stores a *receipt*, which is a timestamped excerpt with both posts, runs the
 * action, and posts the outcome. It retries for an hour, even across resets and deploys.
 *
 * Create one instance, in a field of your class. Actions run in the background and occupy none of the agent's
 * `concurrency` slots, so they can overlap with `onMessage` and `onTimer`. Erasing a user deletes their orders.
 *
 * The class reserves the keys that start with `question:`, and the timers that are named `order:` followed by a post's
 * hash. It takes over the orders and open proposals that the starter's own code stored in earlier releases.
 *
 * @example
 * ```ts
 * export class Shop extends AgentObject<Env> {
 *   readonly #approvals = new Approvals(this, { actions: ACTIONS, wording: WORDING });
 *
 *   protected onMessage(message: Message, context: MessageContext) {
 *     if (readChoice(message)) return this.#approvals.answer(message, context);
 *     const terms = { item: contentText(message.content) };
 *     return this.#approvals.propose(message, context, { action: "order", terms });
 *   }
 * }
 * ```
 */
export class Approvals {
  readonly #agent: AgentLink;
  readonly #parts: ApprovalParts;
  readonly #queue: OrderQueue;

  /** @throws `invalid-options` for an invalid option, or if `agent` already has an instance. */
  constructor(agent: AgentObject, options: ApprovalsOptions) {
    const link = agentLinks.get(agent);
    if (link === undefined) throw invalidOptionsError("the first argument of `Approvals` must be an `AgentObject`");
    checkNames(options);
    const { actions, wording, concurrency = DEFAULT_CONCURRENCY } = { ...options };
    checkActions(actions);
    checkWording(wording);
    if (!Number.isSafeInteger(concurrency) || concurrency < 1)
      throw invalidOptionsError(`\`concurrency\` must be a positive integer, got ${String(concurrency)}`);
    if (link.approvals !== undefined) throw invalidOptionsError("an agent can have only one `Approvals`");

    const { storage } = link;
    this.#agent = link;
    this.#parts = { actions, wording, store: new OrderStore(storage), proposals: new OpenProposals(storage) };
    this.#queue = new OrderQueue(storage, this.#parts, concurrency);
    link.approvals = { ...this.#parts, queue: this.#queue };
  }

  /**
   * Asks the author of `request` to approve an action. **Return the result from `onMessage`.** It is either the
   * proposal, which replaces the conversation's previous one, or a text that says why there is none.
   *
   * Only users can order, and only in a direct conversation, because in a group one user's devices can outvote the
   * agent.
   *
   * @param remark A sentence to put between the terms and the question.
   * @throws whatever the action's schema or `describe` throws.
   */
  async propose(
    request: Message,
    { from, signal }: MessageContext,
    proposal: Proposal,
    remark?: string,
  ): Promise<Reply> {
    const { actions, wording, proposals } = this.#parts;
    if (!isUser(from)) return wording.notUser;
    if (request.kind !== "direct") return wording.notDirect;
    const action = await resolveAction(actions, proposal);
    if (action.kind === "unknown") return wording.unavailable;
    if (action.kind === "invalid") return invalidTermsReply(wording, action.issues);
    const stored = await toStoredProposal(actions, proposal.action, action);
    if (stored === undefined) {
      const problem = "the action's terms change when they are stored as JSON and validated again";
      this.#agent.onError(invalidOptionsError(`${problem}: convert them in \`run\``), { action: proposal.action });
      return wording.unavailable;
    }
    const content = proposalPost(wording, action.description, stored, remark);
    if (content === undefined) return wording.misleading;
    // A handler that has timed out must not replace a newer proposal.
    signal.throwIfAborted();
    proposals.open(from, request.address, request.hash);
    return content;
  }

  /**
   * Handles a message for which `readChoice` returns a choice. **Return the result from `onMessage`.** It is
   * `undefined` if the message places an order, because the outcome is posted later.
   *
   * @throws `invalid-options` for any other message, and whatever the action's schema or `describe` throws.
   */
  async answer(message: Message, { from, signal }: MessageContext): Promise<Reply> {
    const choice = readChoice(message);
    if (choice === undefined) throw invalidOptionsError("the message is not a Yes or a No: check it with `readChoice`");
    if (!isUser(from)) return this.#parts.wording.notUser;
    // The same "Yes" may be redelivered after a crash, and must not place a second order.
    if (this.#parts.store.get(message.hash) !== undefined) return undefined;
    return this.#agent.withEndpoint((endpoint) => this.#answer(endpoint, from, message, choice, signal));
  }

  /** Resolves with whether the author of `message` can still approve a proposal after your reply to that message. */
  async hasOpenProposal(message: Message, { from }: MessageContext): Promise<boolean> {
    const { address, author, postId } = message;
    const open = isUser(from) ? this.#parts.proposals.get(from, address) : undefined;
    if (open === undefined || isExpired(open)) return false;
    return this.#agent.withEndpoint(async (endpoint) => {
      const sent = await endpoint.findSent(address, open.request);
      if (sent === undefined || readProposal(sent) === undefined) return false;
      if (!sent.isCertified) return true;
      const proposal = await endpoint.proof(address, sent.postId, { author: endpoint.address });
      const { position } = await endpoint.proof(address, postId, { author });
      const yesPosition = position + 2;
      return yesPosition - proposal.position <= PROPOSAL_LIMITS.posts;
    });
  }

  /** Returns a user's newest orders, or those that are older than the order whose id is `before`. */
  list(user: UserAddress, before: string | null = null): OrderPage {
    return this.#parts.store.list(user, before);
  }

  /** Returns an order's receipt as a JSON Lines file, or `null` if the order has none or belongs to another user. */
  receipt(user: UserAddress, id: string): ArrayBuffer | null {
    return this.#parts.store.receipt(user, id);
  }

  async #answer(
    endpoint: Endpoint,
    user: UserAddress,
    answer: Message,
    choice: ProposalChoice,
    signal: AbortSignal,
  ): Promise<Reply> {
    const { actions, wording, proposals, store } = this.#parts;
    const { address, author, hash, postId } = answer;
    const open = proposals.get(user, address);
    const signed = open && (await readSignedProposal(endpoint, answer, open.request));
    if (open === undefined || signed?.hash !== choice.replyTo) {
      if (answer.kind !== "direct") return wording.notDirect;
      const { entries } = await endpoint.history(address, { last: RECENT_POSTS });
      return wording[explainNotOpen(answer, entries, endpoint.address, open !== undefined)];
    }
    if (!choice.isYes) {
      signal.throwIfAborted();
      proposals.close(user, address);
      return wording.declined;
    }
    const current = descriptionOf(await resolveAction(actions, signed.proposal));
    const { position } = await endpoint.proof(address, postId, { author });

    // If the handler has timed out, the message is delivered again, and that call places the order.
    signal.throwIfAborted();
    // The user may have been erased in the meantime.
    if (proposals.get(user, address) === undefined) return wording.closed;

    // There is no `await` from here until the order is placed, so these writes are committed atomically.
    proposals.close(user, address);
    const refusal = findRefusal({
      isDirect: answer.kind === "direct",
      isExpired: isExpired(open),
      stated: signed.description,
      current,
      distance: position - signed.position,
      pending: store.countPending(user),
    });
    if (refusal !== undefined) return wording[refusal];
    const order: Order = {
      id: hash,
      user,
      conversation: address,
      proposal: JSON.stringify(signed.proposal),
      description: signed.description,
      proposalPosition: signed.position,
      yesPosition: position,
      approvedAt: Date.now(),
      status: "approved",
      reason: "",
    };
    const report = (error: unknown): void => this.#agent.onError(error, { order: hash });
    try {
      this.#queue.place(order);
    } catch (error) {
      report(error);
      return wording.busy;
    }
    if (this.#queue.isFull) await postNotice(order, "waiting", { ...this.#parts, endpoint, signal }).catch(report);
    return undefined;
  }
}

/**
 * Returns the agent's certified reply to `request`, if that is a proposal. The terms are taken from the signed post,
 * because a handler that is rerun after a crash may have produced a different reply.
 */
async function readSignedProposal(endpoint: Endpoint, { address }: Message, request: string) {
  const sent = await endpoint.findSent(address, request);
  if (!sent?.isCertified) return undefined;
  const { hash, position, content } = await endpoint.proof(address, sent.postId, { author: endpoint.address });
  const proposal = readProposal({ content });
  const [stated] = content;
  return proposal && stated?.type === "text" ? { hash, position, proposal, description: stated.text } : undefined;
}
