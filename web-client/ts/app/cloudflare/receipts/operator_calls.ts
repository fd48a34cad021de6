/** What the operator's commands do in an `AgentObject`: copy its receipt store, restore it, and erase a user. Each call is safe to repeat. */
import type { Endpoint, ObjectStorage } from "../../../endpoint/index.js";
import type { Party } from "../../../rules/content/statement.js";
import { ConclaveError } from "../../../rules/errors.js";
import type { Erasure } from "../../../rules/http/body.js";
import { type Entry, type VerifiedEntry, verifyEntry } from "../../../rules/receipts/entry.js";
import { hasReceipt, provesLoss, type Restored, restoring, stageOf } from "../../../rules/receipts/stage.js";
import type { AgentAddress, UserAddress } from "../../../rules/types.js";
import { approvalPartsOf } from "../../approvals/parts.js";
import { forgetUser, withdrawAllOf } from "../../approvals/erasure.js";
import { entryTrustOf } from "../../receipt/statements.js";
import { StoredLineage } from "../lineage.js";
import { ReplyBudget } from "../reply_budget.js";
import type { AgentHost } from "./kept_approvals.js";
import { ReceiptStore, type Row } from "./receipt_store.js";
import { entryOf, hashOfKey, openRow, receiptIn } from "./rows.js";

/** A page of a copy ends at this many entries, or when their texts are this long. */
const PAGE_MAX = { entries: 200, length: 1_048_576 };

/** A cursor with this prefix is among the erased keys, which follow the approvals. */
const ERASED = "erased/";

/** How many receipts one call deletes. */
const ERASED_AT_ONCE = 500;

export interface Page {
  readonly entries: readonly Entry[];
  readonly next: string | null;
}

/** What one call has erased. The last call lists the keys of the approvals that the user shares with others. */
export interface Erased {
  readonly isDone: boolean;
  readonly withdrawn: number;
  readonly conversations: number;
  readonly receipts: number;
  readonly kept: readonly string[];
}

export class OperatorCalls {
  readonly #storage: ObjectStorage;
  readonly #host: AgentHost;
  readonly #formerly: () => readonly string[];
  readonly #store: ReceiptStore;
  readonly #lineage: StoredLineage;

  /** `formerly` returns the open agent's option. */
  constructor(storage: ObjectStorage, host: AgentHost, formerly: () => readonly string[]) {
    this.#storage = storage;
    this.#host = host;
    this.#formerly = formerly;
    this.#store = new ReceiptStore(storage);
    this.#lineage = new StoredLineage(storage);
  }

  /** Returns a page of all entries, or of one addressee's. It works also if the agent cannot open. */
  async copy({ to, after }: { readonly to: Party | undefined; readonly after: string | undefined }): Promise<Page> {
    await this.#host.agent();
    const entries: Entry[] = [];
    let length = 0;
    if (!after?.startsWith(ERASED))
      for (const row of this.#store.scan({ of: to && { to }, after })) {
        length += row.text.length;
        if (entries.push(entryOf(row)) === PAGE_MAX.entries || length >= PAGE_MAX.length)
          return { entries, next: row.position };
      }
    const from = after?.startsWith(ERASED) ? after.slice(ERASED.length) : "";
    const hashes = to === undefined ? this.#store.erasedKeys(from, PAGE_MAX.entries) : [];
    const next = hashes.length === PAGE_MAX.entries ? ERASED + hashes.at(-1) : null;
    return { entries: [...entries, ...hashes.map((erased) => ({ erased }))], next };
  }

  /** Verifies an entry of a backup, and adds it. @throws `invalid-file`, or `agent-lost` if the agent needs a successor. */
  restore(given: unknown): Promise<{ key: string | null; result: Restored }> {
    return this.#host.use(async (endpoint) => {
      const former = [...this.#lineage.former, ...this.#formerly()].map((name): AgentAddress => `agent:${name}`);
      const entry = await verifyEntry(given, await entryTrustOf(endpoint, [...new Set([endpoint.address, ...former])]));
      if (entry.kind !== "erased") return this.#add(entry, endpoint.address);
      const result = this.#store.isErased(entry.hash) ? "known" : "added";
      this.#store.erase(entry.hash);
      return { key: null, result };
    });
  }

  async #add(entry: Exclude<VerifiedEntry, { kind: "erased" }>, agent: AgentAddress) {
    const row = rowFor(entry);
    const isErased = this.#store.isErased(await hashOfKey(row.key));
    const compared = (one: Row) => ({
      outcome: hasReceipt(one.stage) ? receiptIn(one).outcome.jws : undefined,
      isOwn: one.asker === agent,
    });
    const found = this.#store.find(row.key);
    // A restore can add a key's hash beside its row. That approval is not erased, and must keep its files.
    const given = compared(row);
    const stored = found ? compared(found) : isErased ? ("erased" as const) : undefined;
    if (provesLoss(given, stored))
      throw new ConclaveError("agent-lost", `${agent} does not know a request of its own: it needs a successor`);
    const result = restoring(given, stored);
    if (result === "added") this.#store.put(row);
    return { key: row.key, result };
  }

  /**
   * Erases a part of what the object has of a user. Call it until it is done.
   *
   * @throws `delivery-pending` while `onApproval` has not finished with one of her requests.
   */
  erase({ user, devices, receipts: withReceipts }: Erasure): Promise<Erased> {
    return this.#host.use(async (endpoint) => {
      const nothing = { isDone: false, withdrawn: 0, conversations: 0, receipts: 0, kept: [] };
      const withdrawn = await withdrawAllOf(approvalPartsOf(endpoint), user);
      if (withdrawn > 0) return { ...nothing, withdrawn };
      const { conversations, isDone } = await forgetUser(approvalPartsOf(endpoint), user, devices);
      if (!isDone) return { ...nothing, conversations };
      new ReplyBudget(this.#storage, endpoint.address).forget(user);
      // A former agent's store never opens again, so it can only go as a whole. A mistyped id must not cost it.
      const isKnown = devices.length > 0 || !this.#store.scan({ of: { to: user } }).next().done;
      if (isKnown && this.#lineage.deletionDueAt < Infinity) {
        this.#lineage.deleteSome();
        return { ...nothing, conversations };
      }
      const { receipts, kept } = await this.#eraseReceipts(endpoint, user, withReceipts);
      const isOver = receipts < ERASED_AT_ONCE;
      return { ...nothing, isDone: isOver, conversations, receipts, kept: isOver ? kept : [] };
    });
  }

  /** A team's receipt stays, because it is other people's evidence too. */
  async #eraseReceipts(endpoint: Endpoint, user: UserAddress, withReceipts: boolean) {
    const kept: string[] = [];
    let receipts = 0;
    for (const { key, to } of this.#store.scan({ of: { to: user } })) {
      if (to.length > 1) kept.push(key);
      // Only a request that the app has made during this call is still in the values.
      if (to.length > 1 || !withReceipts || (await approvalPartsOf(endpoint).sentRequests.has(key))) continue;
      this.#store.erase(await hashOfKey(key), key);
      if ((receipts += 1) === ERASED_AT_ONCE) break;
    }
    return { receipts, kept };
  }
}

function rowFor(entry: Exclude<VerifiedEntry, { kind: "erased" }>): Row {
  if (entry.kind === "open") return openRow(entry);
  const stage = stageOf({ isHandedOver: entry.isHandedOver, isDated: entry.existedBefore !== undefined });
  return { ...openRow(entry), stage, text: entry.receipt };
}
