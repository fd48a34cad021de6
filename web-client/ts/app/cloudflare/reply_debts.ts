/** Stores the debts of `rules/object/reply_budget.ts`, so that a new opening does not renew a budget. */
import type { ObjectStorage } from "../../endpoint/index.js";
import { canonicalBytes } from "../../rules/content/canonical.js";
import { charged, type Debt, usedUpBudget } from "../../rules/object/reply_budget.js";
import type { Content } from "../../rules/types.js";

const ALL = "conclave.replies";
const keyOf = (party: string): string => `${ALL}.${party}`;

export class ReplyDebts {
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

  charge(party: string, reply: Content): void {
    const bytes = canonicalBytes(reply).length;
    for (const key of [keyOf(party), ALL]) this.#kv.put(key, charged(this.#kv.get<Debt>(key), bytes, Date.now()));
  }
}
