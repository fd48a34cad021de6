/**
 * When an approval ends, the call that asked for it is long over, and the object may be reset at any time. This file delivers each result
 * at least once to the side that asked, its *owner*: to the HTTP API, or to `onApproval`, whose reply it posts. Start at `handleAll`.
 *
 * The index `handOver` is a durable queue of the undelivered results, sorted by due time. The users and agents that have caused the
 * requests (*causers*) are served round robin. The retry is scheduled before the handler runs and removed after it has succeeded, so a
 * crash loses no result. A receipt is stored as soon as its approval has ended, and gets the Registry's timestamp before the handler runs.
 */
import type { Reply } from "@conclave/client/app";
import {
  CoalescingTask,
  Deferred,
  type Fields,
  type RunExclusive,
  withTimeout,
  type WorkQueue,
} from "@conclave/client/extension";
import { type ApprovalResult, resultOf } from "../asking/result.js";
import { type Asked, belongsTo, idsOf, INDEX, partyAt } from "../asking/rules/asked.js";
import { sendReply } from "../asking/sending.js";
import { APPROVAL_LIMITS } from "../delivery/rules/limits.js";
import type { ApprovalParts } from "../parts.js";
import type { KeptApprovals } from "../receipt_store/kept_approvals.js";
import { isHandedOver } from "../receipt_store/rules/stage.js";
import { firstTime, scan, timeIn } from "../tables/table.js";
import { RoundRobin } from "./rules/round_robin.js";

/** The delay for work that is long overdue when the agent closes. The store is then failing, which must not cause a busy loop. */
const OVERDUE_WAIT_MS = 10_000;

/** How many due results the round robin chooses from. It is more than one causer can have open, so others are among them. */
const DUE_MAX = 2 * APPROVAL_LIMITS.openPerCauser;

export interface ApprovalHandlers {
  onApproval(result: ApprovalResult): Reply | Promise<Reply>;
  /** Called in place of `onApproval` for a request that came over HTTP. */
  onHttpResult(key: string): void;
  /** `ids` say in the log what has failed. */
  onError(error: unknown, ids?: Fields): void;
}

export class ResultDispatcher implements WorkQueue {
  readonly #parts: ApprovalParts;
  readonly #handlers: ApprovalHandlers;
  readonly #kept: KeptApprovals;
  readonly #runExclusive: RunExclusive;
  readonly #roundRobin = new RoundRobin();
  /** The approvals that have changed, and so may have ended. */
  readonly #changedKeys = new Set<string>();
  readonly #receiptWrites = new CoalescingTask(() => this.#writeReceipts());
  #changed = new Deferred();

  constructor(parts: ApprovalParts, kept: KeptApprovals, handlers: ApprovalHandlers, runExclusive: RunExclusive) {
    this.#parts = parts;
    this.#kept = kept;
    this.#handlers = handlers;
    this.#runExclusive = runExclusive;
  }

  /** From now on it notices each approval that ends, and stores its receipt. */
  start(): void {
    this.#parts.sentRequests.watch((key) => {
      this.#changed.resolve();
      if (key !== undefined) this.#changedKeys.add(key);
      void this.#receiptWrites.run();
    });
  }

  /** Hands the results that are due to their owners, one at a time. */
  async handleAll(): Promise<void> {
    // If the store fails, a result stays due. Skipping it prevents a busy loop.
    const failed = new Set<string>();
    for (;;) {
      this.#changed = new Deferred();
      const next = this.#roundRobin.take(await this.#due(failed));
      if (next === undefined) return;
      await this.#handle(next.key).catch((error: unknown) => {
        failed.add(next.key);
        this.#handlers.onError(error, { key: next.key, from: next.party });
      });
    }
  }

  /** Resolves when an approval has changed since `handleAll` last read the queue. */
  arrival(): Promise<void> {
    return this.#changed.promise;
  }

  /** When the endpoint must open again if no post arrives, in milliseconds since the epoch. */
  async dueAt(): Promise<number> {
    const { endpoint, outbox } = this.#parts;
    const times = [firstTime(endpoint, INDEX.due), firstTime(endpoint, INDEX.handOver), outbox.dueAt()];
    const waitMs = Math.min(...(await Promise.all(times))) - (await endpoint.checkedNow());
    return Date.now() + (waitMs < -OVERDUE_WAIT_MS ? OVERDUE_WAIT_MS : waitMs);
  }

  /** A result can wait long behind the app's handlers. A backup, or an agent that replaces this one, must find its receipt meanwhile. */
  async #writeReceipts(): Promise<void> {
    for (const key of this.#changedKeys) {
      this.#changedKeys.delete(key);
      // `#handle` writes the receipt if this fails.
      await this.#parts.sentRequests
        .find(key)
        .then((asked) => asked?.handOver && this.#kept.writeReceipt(this.#parts, asked))
        .catch(this.#parts.endpoint.log.onFailure("storing a receipt", { key }));
    }
  }

  async #due(without: ReadonlySet<string>): Promise<{ key: string; party: string }[]> {
    const due = [];
    const now = await this.#parts.endpoint.checkedNow();
    for await (const entry of scan(this.#parts.endpoint, INDEX.handOver)) {
      if (timeIn(entry) > now || due.length === DUE_MAX) break;
      if (!without.has(entry.target)) due.push({ key: entry.target, party: partyAt(entry.sortKey) });
    }
    return due;
  }

  async #handle(key: string): Promise<void> {
    // Gives the outbox the outcome before the handler's reply. It does not wait for the posts, so no addressee delays another's result.
    const { asked } = await this.#parts.asker.reconcile(key);
    const { stage } = await this.#kept.keepReceipt(this.#parts, asked);
    if (!isHandedOver(stage) && belongsTo(asked, "http")) this.#handlers.onHttpResult(key);
    if (!isHandedOver(stage) && belongsTo(asked, "app")) await this.#callApp(key, asked);
    await this.#kept.handedOver(this.#parts, asked);
    // The reconciler has yet to give the outbox the outcome. So the approval's records stay, and a later attempt deletes them.
    if (asked.pass !== undefined) await this.#parts.sentRequests.countHandOver(key);
  }

  async #callApp(key: string, asked: Asked): Promise<void> {
    const { endpoint } = this.#parts;
    const result = resultOf(this.#kept, asked, asked.handOver?.attempts !== 0) as ApprovalResult;
    const reply = await this.#runExclusive(async () => {
      await this.#parts.sentRequests.countHandOver(key);
      endpoint.log.debug("onApproval called", idsOf(asked));
      return withTimeout(endpoint.clock, "onApproval", () => this.#handlers.onApproval(result));
    });
    // Throwing would run `onApproval` again.
    if (reply !== undefined)
      await sendReply(this.#parts, asked, reply).catch((error: unknown) => this.#handlers.onError(error, idsOf(asked)));
    endpoint.log.debug("onApproval finished", idsOf(asked));
  }
}
