/**
 * Receipts must outlive the agent that has asked, so an `ApprovalAgent` has two stores. The endpoint's own key-value store, its *values*,
 * has a request until its result is *handed over*: until `onApproval` or the HTTP API has finished with it. The receipt store has the
 * request from the start, and for ever. This class keeps the two in step.
 *
 * Every read goes to the receipt store first, and opens the agent only for a request that is still open. Start at `find`, and then
 * at `keepReceipt`.
 */
import { type AgentAddress, ConclaveError, type DownloadOptions, type FilePart } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import { type AgentHost, canonicalJson, type ExtendedEndpoint, KeyedQueue, sortable } from "@conclave/client/extension";
import type { Filter } from "../asking/filter.js";
import { findAs } from "../asking/owned_requests.js";
import type { ReceiptKeeper, ApprovalListing } from "../asking/receipt_keeper.js";
import { type AskedApproval, resultOf, termsOf } from "../asking/result.js";
import type { AddresseeState } from "../asking/rules/addressee.js";
import { type Asked, belongsTo, idsOf } from "../asking/rules/asked.js";
import { addresseesOf } from "../asking/sending.js";
import { conflict, parseKey } from "../asking/subject.js";
import { requireOwner } from "../asking/terms.js";
import type { ApprovalParts } from "../parts.js";
import { statementsIn } from "../statements/rules/receipt.js";
import type { Owner } from "../statements/rules/status.js";
import { receiptFile, undatedReceipt, withDate } from "../statements/statements.js";
import type { ReceiptStore, Row } from "./receipt_store.js";
import { askedIn, handedOver, hashOfKey, openRow, positionOf, receiptIn } from "./rows.js";
import { hasReceipt, isHandedOver, stageOf } from "./rules/stage.js";

/** After the Registry has failed to date a receipt, no result waits for it during this time. */
const DATING_PAUSE_MS = 60_000;

type Host = AgentHost<{ readonly parts: ApprovalParts }>;

export class KeptApprovals implements ReceiptKeeper {
  readonly #store: ReceiptStore;
  readonly #host: Host;
  /** A row is dated by one call at a time, so all readers get the same bytes. */
  readonly #datings = new KeyedQueue<string>();
  #datingFailedAt = -Infinity;

  constructor(store: ReceiptStore, host: Host) {
    this.#store = store;
    this.#host = host;
  }

  async find(owners: readonly Owner[], key: string): Promise<AskedApproval | undefined> {
    const agent = await this.#host.agent();
    const row = this.#store.find(parseKey(key));
    if (row === undefined) this.#requireComplete();
    return row && this.#latest(owners, row, agent);
  }

  async *list(owners: readonly Owner[], filter: Filter, after?: string): ApprovalListing {
    const agent = await this.#host.agent();
    const { status, to, since, until } = filter;
    const of = status === "open" && agent !== undefined ? { openBy: agent } : to && { to };
    // An agent that cannot open reports that itself. It must not hide the receipts that follow an open request.
    let canOpen = true;
    for (const row of this.#store.scan({ of, after: after ?? sortable(since) })) {
      if (row.position >= sortable(until)) return;
      let approval: AskedApproval | undefined;
      try {
        if (canOpen) approval = await this.#latest(owners, row, agent);
      } catch {
        // Expected: the errors of `Endpoint.open`.
        canOpen = false;
      }
      yield [row.position, filter.apply(canOpen ? approval : await this.#viewOf(owners, row, agent))];
    }
  }

  /** Asks the agent about a request that it has open. */
  async #latest(
    owners: readonly Owner[],
    row: Row,
    agent: AgentAddress | undefined,
  ): Promise<AskedApproval | undefined> {
    if (hasReceipt(row.stage) || row.asker !== agent || !isOwned(row, owners)) return this.#viewOf(owners, row, agent);
    const open = await this.#host.use(({ parts }) => findAs(parts, owners, row.key));
    // If it has been handed over meanwhile, the values no longer have its addressees.
    const latest = this.#store.find(row.key);
    return latest !== undefined && hasReceipt(latest.stage) ? this.#viewOf(owners, latest, agent) : open;
  }

  async #viewOf(
    owners: readonly Owner[],
    row: Row,
    agent: AgentAddress | undefined,
  ): Promise<AskedApproval | undefined> {
    if (!isOwned(row, owners)) return undefined;
    const asked = await askedIn(row);
    const result = resultOf(this, asked, true);
    const decisions = result?.decisions ?? [];
    const stateOf = (address: Party): AddresseeState => ({
      address,
      state: decisions.some(({ by }) => by === address) ? "decided" : "unknown",
    });
    const addressees = row.addressees ?? row.to.map(stateOf);
    // An open request is lost if its agent has been replaced: only that agent could end it.
    const status = result?.outcome ?? (row.asker === agent ? "open" : "lost");
    return { ...termsOf(asked.request), status, decisions, addressees, result };
  }

  async findEnded(key: string): Promise<Asked | undefined> {
    const row = this.#store.find(key);
    return row && hasReceipt(row.stage) ? askedIn(row) : undefined;
  }

  async requireFree(owner: Owner, key: string): Promise<void> {
    this.#requireComplete();
    if (this.#store.isErased(await hashOfKey(key))) throw conflict("a request that has been erased");
    const lost = this.#store.find(key);
    if (lost !== undefined) requireOwner(lost, owner);
  }

  /** The row comes first, so no crash leaves a request that a backup lacks. */
  async add(asked: Asked, store: () => Promise<Asked>): Promise<Asked> {
    const row = openRow(asked);
    const before = this.#store.find(row.key);
    // A restore has brought it while the request was being signed.
    if (before !== undefined && hasReceipt(before.stage)) return askedIn(before);
    this.#store.put(row);
    return store().catch((thrown: unknown) => {
      if (before === undefined) this.#store.remove(row.key);
      else this.#store.put(before);
      throw thrown;
    });
  }

  async receipt(asked: Asked): Promise<Blob> {
    const row = this.#rowOf(asked);
    // An `ended` row may be getting its date just now.
    const isReady = isHandedOver(row.stage) || (row.stage === "ended" && receiptIn(row).timestamp !== null);
    return receiptFile((isReady ? row : await this.#host.use(({ parts }) => this.keepReceipt(parts, asked))).text);
  }

  download(file: FilePart, options: DownloadOptions | undefined): Promise<Blob> {
    return this.#host.use(({ parts }) => parts.endpoint.download(file, options));
  }

  /** Writes the receipt of an approval that has ended, and lets the Registry date it. Safe to repeat. */
  async keepReceipt(parts: ApprovalParts, asked: Asked): Promise<Row> {
    // A failed write or an erasure may have removed the row just as the values got the request.
    if (await parts.sentRequests.has(idsOf(asked).key)) this.#ensureRow(asked);
    await this.writeReceipt(parts, asked);
    await this.date(parts.endpoint, idsOf(asked).key);
    return this.#rowOf(asked);
  }

  /** Like `keepReceipt`, but needs no network and adds no date. Does nothing for an open request. */
  async writeReceipt(parts: ApprovalParts, asked: Asked): Promise<void> {
    const { request, ending } = asked;
    if (ending === undefined || hasReceipt(this.#rowOf(asked).stage)) return;
    const text = canonicalJson(await undatedReceipt(parts.endpoint, statementsIn({ request, ...ending })));
    const addressees = await addresseesIn(parts, asked);
    const row = this.#rowOf(asked);
    if (!hasReceipt(row.stage)) this.#store.put({ ...row, stage: "ended", text, addressees });
  }

  /** Adds the Registry's date to a receipt that lacks it. Resolves with `false` if the Registry gives none. */
  date(endpoint: ExtendedEndpoint, key: string): Promise<boolean> {
    return this.#datings.run(key, async () => {
      const seen = this.#store.find(key);
      if (seen === undefined || receiptIn(seen).timestamp !== null) return true;
      if (endpoint.clock.monotonic() < this.#datingFailedAt + DATING_PAUSE_MS) return false;
      const dated = await withDate(endpoint, receiptIn(seen));
      if (dated.timestamp === null) {
        this.#datingFailedAt = endpoint.clock.monotonic();
        return false;
      }
      const row = this.#store.find(key);
      if (row?.text !== seen.text) return true;
      const stage = stageOf({ isHandedOver: isHandedOver(row.stage), isDated: true });
      this.#store.put({ ...row, stage, text: canonicalJson(dated) });
      return true;
    });
  }

  /** Records that the owner has finished with a result. Deletes the approval's values, unless the reconciler still has work for it. */
  async handedOver(parts: ApprovalParts, asked: Asked): Promise<void> {
    const addressees = await addresseesIn(parts, asked);
    const row = this.#rowOf(asked);
    if (row.stage === "ended") this.#store.put({ ...handedOver(row), addressees });
    if (asked.pass === undefined) await parts.sentRequests.remove(asked);
  }

  /**
   * Copies into the receipt store the approvals that only the values have: those of an earlier release, or from the agent's time as a
   * plain `AgentObject`. Safe to repeat.
   */
  async adoptAll(parts: ApprovalParts): Promise<void> {
    const { sentRequests } = parts;
    for await (const asked of sentRequests.all()) {
      const { key } = idsOf(asked);
      this.#ensureRow(asked);
      await this.writeReceipt(parts, asked);
      if (asked.ending === undefined || asked.handOver !== undefined) continue;
      await this.handedOver(parts, asked);
      if (asked.pass !== undefined) await sentRequests.countHandOver(key);
    }
  }

  /** Call it before saying that a key is free. */
  #requireComplete(): void {
    if (this.#store.isRestoring)
      throw new ConclaveError("unavailable", "the agent waits for its receipts from a backup", { retryable: true });
  }

  #ensureRow(asked: Asked): void {
    if (this.#store.find(idsOf(asked).key) === undefined) this.#store.put(openRow(asked));
  }

  #rowOf(asked: Asked): Row {
    const row = this.#store.find(idsOf(asked).key);
    if (row?.position === positionOf(asked.request)) return row;
    throw new ConclaveError("not-found", "the receipt store no longer has this approval");
  }
}

const isOwned = (row: Row, owners: readonly Owner[]): boolean => owners.some((owner) => belongsTo(row, owner));

async function addresseesIn(parts: ApprovalParts, asked: Asked): Promise<AddresseeState[]> {
  return addresseesOf(parts, { asked, recipients: await parts.sentRequests.recipientsOf(asked) });
}
