/** Stores which proposal is open in each conversation. The terms are not stored, because the signed post has them. */
import { PROPOSAL_LIMITS } from "../../agents/rules/order_posts.js";
import type { ObjectStorage } from "../../hosts/durable_object/storage.js";
import type { Address, UserAddress } from "../../rules/types.js";

/** A proposal that a user has not answered yet. */
export interface OpenProposal {
  /** The hash of the user's post to which the proposal replies. It is also the proposal's `sendOnce` key. */
  readonly request: string;
  readonly expiresAt: number;
}

/**
 * Returns the key of a user's proposal in a conversation, which is the one that the starter used in 0.8.0. The user id
 * is escaped, so that one user's prefix never matches another user's keys.
 */
const keyOf = (user: UserAddress, conversation = ""): string => `question:${encodeURIComponent(user)}:${conversation}`;

export const isExpired = ({ expiresAt }: OpenProposal): boolean => expiresAt < Date.now();

export class OpenProposals {
  readonly #kv: ObjectStorage["kv"];

  constructor({ kv }: ObjectStorage) {
    this.#kv = kv;
  }

  /** Records that the reply to `request` is a proposal, which replaces the conversation's previous one. */
  open(user: UserAddress, conversation: Address, request: string): void {
    const proposal: OpenProposal = { request, expiresAt: Date.now() + PROPOSAL_LIMITS.openMs };
    this.#kv.put(keyOf(user, conversation), proposal);
  }

  /** Returns the conversation's unanswered proposal, even if it has expired. */
  get(user: UserAddress, conversation: Address): OpenProposal | undefined {
    return this.#kv.get<OpenProposal>(keyOf(user, conversation));
  }

  close(user: UserAddress, conversation: Address): void {
    this.#kv.delete(keyOf(user, conversation));
  }

  erase(user: UserAddress): void {
    const keys = Array.from(this.#kv.list({ prefix: keyOf(user) }), ([key]) => key);
    for (const key of keys) this.#kv.delete(key);
  }
}
