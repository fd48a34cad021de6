/**
 * Enforces the daily quotas for the bytes that an `AgentObject` posts: one for each party (a user or an agent), and one for all
 * together. Without them, a sender could use up the agent's quota at the deployment by provoking replies.
 *
 * The usage is stored, so it survives a sleep or a reset. `rules/object/reply_budget.ts` has the limits and the arithmetic.
 */
import type { ObjectStorage } from "../../endpoint/index.js";
import { canonicalBytes } from "../../rules/content/canonical.js";
import type { Kind, Payer } from "../../rules/delivery/entry.js";
import { allowsPost, charged, type DailyUsage, usedUpBudget } from "../../rules/object/reply_budget.js";
import type { Content, UserAddress } from "../../rules/types.js";
import type { Budget } from "../delivery/device_queue.js";

const ALL = "conclave.replies";
const keyOf = (party: string): string => `${ALL}.${party}`;

export class ReplyBudget implements Budget {
  readonly #kv: ObjectStorage["kv"];
  readonly #own: string;

  /** `own` is the object's agent. */
  constructor({ kv }: ObjectStorage, own: string) {
    this.#kv = kv;
    this.#own = own;
  }

  /** Why the party's messages must wait, if they must. */
  refusal(party: string): string | undefined {
    const usedUp = usedUpBudget(this.#kv.get(keyOf(party)), this.#kv.get(ALL), Date.now());
    const whose = usedUp === "all" ? "all parties together have used up their" : "it has used up its";
    return usedUp && `the messages of ${party} wait until the next day, because ${whose} budget for replies`;
  }

  allows(payer: string, kind: Kind): boolean {
    return allowsPost(this.#kv.get(keyOf(payer)), { kind, isOwn: payer === this.#own }, Date.now());
  }

  /** Deletes what a user has used. */
  forget(user: UserAddress): void {
    for (const payer of [user, `devices of ${user}`] satisfies Payer[]) this.#kv.delete(keyOf(payer));
  }

  /** Only replies count for all parties together: that budget exists to leave room for approvals, and for the agent's own posts. */
  charge(payer: string, kind: Kind, content: Content): void {
    const bytes = canonicalBytes(content).length;
    for (const key of kind === "message" && payer !== this.#own ? [keyOf(payer), ALL] : [keyOf(payer)])
      this.#kv.put(key, charged(this.#kv.get<DailyUsage>(key), bytes, Date.now()));
  }
}
