// Asks a user to approve an order, and places it exactly once when that user's "Yes" is certified. src/cards.tsx
// renders the proposal. Replace the order with whatever your agent should do.

import { contentText, type Endpoint, type Message, type Post, readContent } from "@conclave/client";
import { judgePost, type Reply } from "@conclave/client/app";

/** How long a proposal stays open for an answer. src/cards.tsx removes the buttons after the same period. */
const OPEN_MS = 86_400_000;

const ORDERED = "I have ordered it, and kept the proof that you said yes.";
const NOT_OPEN =
  "That question is not open to you, so I have done nothing. You have one day to answer your latest question, and can answer it only once.";

/** A proposal that a user has not answered yet. */
interface Question {
  /** The hash of the user's post to which the proposal replies. */
  request: string;
  expiresAt: number;
}

/** A press of the Yes or No button on a proposal card. */
interface Choice {
  /** The hash of the proposal. */
  replyTo: string;
  isYes: boolean;
}

/**
 * Parses the post sent by a proposal card's button, and returns `undefined` for any other post. A typed "Yes" does not
 * count, because it has no `replyTo`.
 */
export function readChoice({ content }: Post): Choice | undefined {
  const text = contentText(content);
  const replyTo = readContent(content).context?.replyTo;
  return replyTo && (text === "Yes" || text === "No") ? { replyTo, isYes: text === "Yes" } : undefined;
}

/**
 * Returns the item that one of the agent's own posts proposes to order, or `undefined` if the post is not a proposal.
 */
export function proposedItem({ content }: Pick<Post, "content">): string | undefined {
  return Object(readContent(content).data[0]).order;
}

/**
 * Returns the storage key for a user's question or order. The user id is escaped, so that one user's prefix never
 * matches another user's keys.
 */
const keyOf = (kind: "question" | "order", user: string, id = "") => `${kind}:${encodeURIComponent(user)}:${id}`;

export class Orders {
  readonly #kv: SyncKvStorage;

  constructor(kv: SyncKvStorage) {
    this.#kv = kv;
  }

  /**
   * Records a proposal to order `item`, and returns it as the reply to `request`. It replaces the user's previous
   * proposal in that conversation.
   */
  propose(user: string, item: string, request: Message): Reply {
    const question: Question = { request: request.hash, expiresAt: Date.now() + OPEN_MS };
    this.#kv.put(keyOf("question", user, request.address), question);
    return [
      { type: "text", text: "Shall I go ahead?" },
      { type: "data", value: { order: item, for: user } },
    ];
  }

  /** Places or declines the order if `answer` replies to its author's open proposal. Returns the text to reply with. */
  async decide(endpoint: Endpoint, answer: Message, { replyTo, isYes }: Choice): Promise<string> {
    const { address, author } = answer;
    // Bypass the cache and query the Registry, because the user may have just retired a stolen device.
    const { from, device } = await judgePost(endpoint, address, answer, { maxAgeMs: 0 });
    const orderKey = keyOf("order", from, answer.hash);
    // The same answer may be redelivered after a crash, and must not place a second order.
    if (this.#kv.get(orderKey)) return ORDERED;

    const questionKey = keyOf("question", from, address);
    const question = this.#kv.get<Question>(questionKey);
    if (device !== "ok" || !question || question.expiresAt < Date.now()) return NOT_OPEN;
    // A reply returned by `onMessage` is stored under the hash of the post that it answers.
    const sent = await endpoint.findSent(address, question.request);
    if (!sent?.isCertified) return NOT_OPEN;
    const proposal = await endpoint.proof(address, sent.postId, { author: endpoint.address });
    // Take the item from the signed post, because a handler that is rerun after a crash may produce a different reply.
    const item = proposedItem(proposal);
    if (proposal.hash !== replyTo || item === undefined) return NOT_OPEN;
    if (!isYes) {
      this.#kv.delete(questionKey);
      return "I will not order it.";
    }

    const yes = await endpoint.proof(address, answer.postId, { author });
    // Place the order. There is no `await` between these two writes, so they are committed atomically.
    this.#kv.put(orderKey, { user: from, item, proofs: [proposal.file, yes.file] });
    this.#kv.delete(questionKey);
    return ORDERED;
  }

  /** Deletes a user's questions and orders. */
  erase(user: string): void {
    for (const prefix of [keyOf("question", user), keyOf("order", user)]) {
      // Keep only the keys, because the proofs of all orders may not fit into memory.
      const keys = Array.from(this.#kv.list({ prefix }), ([key]) => key);
      for (const key of keys) this.#kv.delete(key);
    }
  }
}
