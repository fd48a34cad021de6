/**
 * A sender could use up an agent's quota at the deployment by provoking replies. So an `AgentObject` has daily quotas for the bytes of
 * its replies: one for each party (a user or an agent), and one for all together.
 *
 * The usage is stored, so it survives a sleep or a reset. `cloudflare/rules/reply_budget.ts` has the limits and the arithmetic.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import type { Content } from "../rules/types.js";
import { charged, type DailyUsage, usedUpBudget } from "./rules/reply_budget.js";

const ALL = "conclave.replies";
const keyOf = (party: string): string => `${ALL}.${party}`;

export class ReplyBudget {
  readonly #kv: ObjectStorage["kv"];

  constructor({ kv }: ObjectStorage) {
    this.#kv = kv;
  }

  /** Why the party's messages must wait, if they must. */
  refusal(party: string): string | undefined {
    const usedUp = usedUpBudget(this.#kv.get(keyOf(party)), this.#kv.get(ALL), Date.now());
    const whose = usedUp === "all" ? "all parties together have used up their" : "it has used up its";
    return usedUp && `the messages of ${party} wait until the next day, because ${whose} budget for replies`;
  }

  /** Counts a reply to the party. */
  charge(party: string, reply: Content): void {
    const bytes = new TextEncoder().encode(JSON.stringify(reply)).length;
    for (const key of [keyOf(party), ALL]) this.#kv.put(key, charged(this.#kv.get<DailyUsage>(key), bytes, Date.now()));
  }

  /** Deletes what the party has used. */
  forget(party: string): void {
    this.#kv.delete(keyOf(party));
  }
}
