/**
 * Receipts are evidence, and must survive the loss of their object. These calls let `conclave operate` copy the receipt store into a
 * backup, and add a backup's entries to it. Each call is safe to repeat.
 */
import { type AgentAddress, ConclaveError } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import type { AgentHost } from "@conclave/client/extension";
import type { ApprovalParts } from "../parts.js";
import { type ReceiptEntry, type VerifiedEntry, verifyEntry } from "../statements/rules/entry.js";
import { entryTrustOf } from "../statements/statements.js";
import type { ReceiptStore, Row } from "./receipt_store.js";
import { entryOf, hashOfKey, openRow, receiptIn } from "./rows.js";
import { hasReceipt, provesLoss, type Restored, restoring, stageOf } from "./rules/stage.js";

/** A page of a copy ends at this many entries, or when their texts are this long. */
const PAGE_MAX = { entries: 200, length: 1_048_576 };

/** A cursor with this prefix is among the erased keys, which follow the approvals. */
const ERASED = "erased/";

export interface Page {
  readonly entries: readonly ReceiptEntry[];
  readonly next: string | null;
}

/** An agent whose key is lost is replaced by a *successor* in the same object. `former` are the agents that this one has replaced. */
type Host = AgentHost<{ readonly parts: ApprovalParts; readonly former: readonly AgentAddress[] }>;

export class OperatorCalls {
  readonly #store: ReceiptStore;
  readonly #host: Host;

  constructor(store: ReceiptStore, host: Host) {
    this.#store = store;
    this.#host = host;
  }

  /** Returns a page of all entries, or of one addressee's. It works also if the agent cannot open. */
  async copy({ to, after }: { readonly to: Party | undefined; readonly after: string | undefined }): Promise<Page> {
    await this.#host.agent();
    const entries: ReceiptEntry[] = [];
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

  /** Stops or resumes new requests. It works also if the agent cannot open, so a successor is stopped from its first moment. */
  setRestoring(isRestoring: boolean): { isRestoring: boolean } {
    this.#store.isRestoring = isRestoring;
    return { isRestoring };
  }

  /** Verifies an entry of a backup, and adds it. @throws `invalid-file`, or `agent-lost` if the agent needs a successor. */
  restore(given: unknown): Promise<{ key: string | null; result: Restored }> {
    return this.#host.use(async ({ parts: { endpoint }, former }) => {
      const entry = await verifyEntry(given, await entryTrustOf(endpoint, [endpoint.address, ...former]));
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
}

function rowFor(entry: Exclude<VerifiedEntry, { kind: "erased" }>): Row {
  if (entry.kind === "open") return openRow(entry);
  const stage = stageOf({ isHandedOver: entry.isHandedOver, isDated: entry.existedBefore !== undefined });
  return { ...openRow(entry), stage, text: entry.receipt };
}
