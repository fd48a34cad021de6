/**
 * A sender could use up an agent's quota at the deployment by provoking replies. So an `AgentObject` has daily quotas for the bytes that
 * it posts: one for each party (a user or an agent), and one for all together.
 *
 * The usage is stored, so it survives a sleep or a reset. `app/cloudflare/rules/reply_budget.ts` has the limits and the arithmetic.
 */
import type { ObjectStorage } from "../../endpoint/index.js";
import type { Content } from "../../rules/types.js";
import { allowsPost, charged, type DailyUsage, usedUpBudget } from "./rules/reply_budget.js";

const ALL = "conclave.replies";
const keyOf = (party: string): string => `${ALL}.${party}`;

/** The daily quotas of one `AgentObject`. A *payer* is a party's address, or another name that has a quota of its own. */
export class ReplyBudget {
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

  /** Whether a payer can afford another post. One that may overdraw the budget is allowed up to twice the limit. */
  allows(payer: string, { mayOverdraw }: { readonly mayOverdraw: boolean }): boolean {
    return allowsPost(this.#kv.get(keyOf(payer)), { mayOverdraw, isOwn: payer === this.#own }, Date.now());
  }

  /** Deletes what a payer has used. */
  forget(payer: string): void {
    this.#kv.delete(keyOf(payer));
  }

  /** Counts a post. Only a reply, which is a `message`, counts for all parties together: that budget exists to leave room for the others. */
  charge(payer: string, kind: "message" | "other", content: Content): void {
    const bytes = new TextEncoder().encode(JSON.stringify(content)).length;
    for (const key of kind === "message" && payer !== this.#own ? [keyOf(payer), ALL] : [keyOf(payer)])
      this.#kv.put(key, charged(this.#kv.get<DailyUsage>(key), bytes, Date.now()));
  }
}
