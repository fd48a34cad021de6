// Proposes an action to a user, and checks that an answer belongs to that user's open proposal.

import type { Content, Endpoint, HistoryEntry, JsonValue, Message, UserAddress } from "@conclave/client";
import { type Reply, withDisplay } from "@conclave/client/app";
import type { ActionContext } from "./action.ts";
import { ACTIONS } from "./actions.ts";
import { OPEN_MS, type Proposal, proposalPost, readProposal } from "./order_posts.ts";

/** A proposal that a user has not answered yet. */
interface OpenProposal {
  /** The hash of the user's post to which the proposal replies. */
  request: string;
  expiresAt: number;
}

/**
 * Returns the storage key for a user's question in a conversation. The user id is escaped, so that one user's prefix
 * never matches another user's keys.
 */
const proposalKey = (user: string, conversation = "") => `question:${encodeURIComponent(user)}:${conversation}`;

/** Returns the names of an action's terms, in the order of its schema. An unknown action has none. */
export const getTermNames = (action: string) => Object.keys(ACTIONS[action]?.terms?.shape ?? {});

/** Looks up a proposal's action and validates its terms. Returns `undefined` if either is invalid. */
export function resolveAction({ action: name, terms }: Proposal) {
  const action = Object.hasOwn(ACTIONS, name) ? ACTIONS[name] : undefined;
  const parsed = action?.terms.safeParse(terms).data;
  if (!action || !parsed) return undefined;
  return {
    terms: parsed as JsonValue,
    description: action.describe(parsed),
    run: async (context: ActionContext) => action.run(parsed, context),
  };
}

export class ProposalTracker {
  readonly #kv: SyncKvStorage;

  constructor(kv: SyncKvStorage) {
    this.#kv = kv;
  }

  /**
   * Records a proposal and returns it as the reply to `request`, with an optional `remark` below the terms. It replaces
   * the previous proposal to `from` in that conversation.
   */
  open(from: string, proposal: Proposal, request: Message, remark?: string): Reply {
    if (!from.startsWith("user:")) return "I take orders only from users, and cannot tell which user you are.";
    const action = resolveAction(proposal);
    if (!action)
      return `I cannot propose that, because some details are missing or invalid. It needs: ${getTermNames(proposal.action).join(", ")}.`;
    const content = proposalPost(action.description, { action: proposal.action, terms: action.terms }, remark);
    if (/[\r\n]/.test(action.description) || hasDisplayWarnings(content))
      return "I cannot propose that, because its wording could be misread. Please put it differently.";
    const question: OpenProposal = { request: request.hash, expiresAt: Date.now() + OPEN_MS };
    this.#kv.put(proposalKey(from, request.address), question);
    return content;
  }

  /** Returns `from`'s open proposal in `answer`'s conversation, provided that its post has the hash `replyTo`. */
  async find(endpoint: Endpoint, from: string, { address }: Message, replyTo: string) {
    const question = this.#kv.get<OpenProposal>(proposalKey(from, address));
    if (!question || question.expiresAt < Date.now()) return undefined;
    // A reply returned by `onMessage` is stored under the hash of the post that it answers.
    const sent = await endpoint.findSent(address, question.request);
    if (!sent?.isCertified) return undefined;
    const post = await endpoint.proof(address, sent.postId, { author: endpoint.address });
    // Take the terms from the signed post, because a handler that is rerun after a crash may produce a different reply.
    const proposal = readProposal(post);
    const description = proposal && resolveAction(proposal)?.description;
    // A deploy may have changed the action since, so that the text no longer states what would be done.
    const [stated] = post.content;
    if (post.hash !== replyTo || stated?.type !== "text" || stated.text !== description) return undefined;
    return { proposal, description, position: post.position };
  }

  close(from: string, { address }: Message): void {
    this.#kv.delete(proposalKey(from, address));
  }

  erase(user: UserAddress): void {
    const keys = Array.from(this.#kv.list({ prefix: proposalKey(user) }), ([key]) => key);
    for (const key of keys) this.#kv.delete(key);
  }
}

/** Returns whether a post with this content would carry a warning, such as for hidden or look-alike characters. */
function hasDisplayWarnings(content: Content): boolean {
  const [{ marks }] = withDisplay([{ content, position: 0 } as HistoryEntry], new Set());
  return marks.length > 0;
}
