/**
 * Enforces daily quotas on the bytes that an `AgentObject` sends as replies: one per party (a user or an agent), and
 * one for all parties combined. Without them, a sender could exhaust the agent's quota at the deployment by provoking
 * replies.
 *
 * Usage is persisted, so it survives sleeps and resets. The limits and the arithmetic are in
 * `cloudflare/rules/reply_budget.ts`.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import type { Content } from "../rules/types.js";
import { addUsage, type DailyUsage, exhaustedBudget } from "./rules/reply_budget.js";

const ALL = "conclave.replies";
const usageKey = (party: string): string => `${ALL}.${party}`;

export class ReplyBudget {
  readonly #kv: ObjectStorage["kv"];

  constructor({ kv }: ObjectStorage) {
    this.#kv = kv;
  }

  /** Returns the reason why the party's messages must be held back, or `undefined` if a reply is within budget. */
  holdReason(party: string): string | undefined {
    const usedUp = exhaustedBudget(this.#kv.get(usageKey(party)), this.#kv.get(ALL), Date.now());
    const whose = usedUp === "all" ? "the shared" : "its";
    return usedUp && `messages from ${party} are held back until the next day because ${whose} reply budget is used up`;
  }

  /** Charges a reply to the party's daily quota and to the combined quota. */
  charge(party: string, reply: Content): void {
    const bytes = new TextEncoder().encode(JSON.stringify(reply)).length;
    for (const key of [usageKey(party), ALL])
      this.#kv.put(key, addUsage(this.#kv.get<DailyUsage>(key), bytes, Date.now()));
  }

  /** Deletes the party's usage record. */
  deleteUsage(party: string): void {
    this.#kv.delete(usageKey(party));
  }
}
