/**
 * Builds everything that an `ApprovalAgent` has beyond an `AgentObject`, and connects it to that class. Start at `open`.
 *
 * The receipt store and the HTTP API answer while the agent sleeps, so they are built once. All other parts need the endpoint, and
 * are built at each opening. Nothing here needs Cloudflare's runtime, so a simulation can run the same wiring.
 */
import { INDEX } from "../../../rules/approvals/asked.js";
import type { Answer } from "../../../rules/http/answer.js";
import type { UserAddress } from "../../../rules/types.js";
import { type ApprovalParts, buildApprovalParts } from "../../approvals/parts.js";
import type { ApprovalResult } from "../../approvals/result.js";
import type { Reply } from "../../serve/reply.js";
import { firstTime } from "../../tables/table.js";
import type { AgentExtension, AgentHost, OpenExtension, Opening } from "../extension.js";
import { historyOf } from "../receipts/history.js";
import { KeptApprovals } from "../receipts/kept_approvals.js";
import { ListingCheck } from "../receipts/listing_check.js";
import { OperatorCalls } from "../receipts/operator_calls.js";
import { ReceiptStore } from "../receipts/receipt_store.js";
import { ReceiptUpkeep } from "../receipts/upkeep.js";
import type { ApprovalCallback } from "./callbacks.js";
import { ApprovalEraser } from "./eraser.js";
import { HistoryGate } from "./history_gate.js";
import { HttpApprovals } from "./http_approvals.js";
import { PostBudget } from "./post_budget.js";
import { RequestRefuser } from "./request_refuser.js";
import { ResultDispatcher } from "./result_dispatcher.js";

/** The methods of the app's subclass. */
export interface ApprovalApp {
  onApproval(result: ApprovalResult): Reply | Promise<Reply>;
  approvalCallback(): ApprovalCallback | undefined;
}

/** The approvals during one opening of the agent. */
export interface OpenApprovals extends OpenExtension, Pick<Opening, "former"> {
  readonly parts: ApprovalParts;
  readonly listing: ListingCheck;
}

export class ObjectApprovals implements AgentExtension {
  readonly kept: KeptApprovals;
  readonly operator: OperatorCalls;
  readonly http: HttpApprovals;
  readonly #host: AgentHost<OpenApprovals>;
  readonly #app: ApprovalApp;
  readonly #store: ReceiptStore;
  readonly #historyGate: HistoryGate;

  constructor(host: AgentHost<OpenApprovals>, app: ApprovalApp) {
    this.#host = host;
    this.#app = app;
    this.#store = new ReceiptStore(host.storage);
    this.#historyGate = new HistoryGate(() => host.options());
    this.kept = new KeptApprovals(this.#store, host);
    this.operator = new OperatorCalls(this.#store, host);
    this.http = new HttpApprovals(host, this.kept, this.operator, () => app.approvalCallback());
  }

  async open({ endpoint, former, isUpgrade, budget: replyBudget, runExclusive }: Opening): Promise<OpenApprovals> {
    const { kept, http } = this;
    const { storage, report: onError } = this.#host;
    const budget = new PostBudget(replyBudget);
    const parts = buildApprovalParts(endpoint, { keeper: kept, budget, onError });
    // The values can have approvals that the receipt store lacks: from an earlier release, or from the time as a plain `AgentObject`.
    if (isUpgrade || !this.#store.exists) await kept.adoptAll(parts);

    const onHttpResult = (key: string) => http.ended(key);
    const onApproval = (result: ApprovalResult) => this.#app.onApproval(result);
    const results = new ResultDispatcher(parts, kept, { onApproval, onHttpResult, onError }, runExclusive);
    const refuser = new RequestRefuser(endpoint, storage, onError);
    const eraser = new ApprovalEraser(parts, this.#store, budget);
    return {
      parts,
      former,
      listing: new ListingCheck(endpoint),
      queue: results,
      upkeep: new ReceiptUpkeep(this.#store, endpoint, kept, { onError, onLostOverHttp: onHttpResult }),
      start() {
        http.watch(parts);
        results.start();
        parts.start();
      },
      handlerFor: (message) => (refuser.wants(message) ? (_, context) => refuser.refuse(message, context) : undefined),
      waitingSince: () => firstTime(endpoint, INDEX.open),
      erase: (erasure, eraseRest) => eraser.erase(erasure, eraseRest),
    };
  }

  dueAt(): number {
    return this.http.callbacks.dueAt;
  }

  runDue(): void {
    this.http.callbacks.sendDue();
  }

  /** A page of the receipts of a user whom `routeApprovals` has authenticated. */
  async history(user: UserAddress, after: string | undefined): Promise<Answer> {
    const refusal = await this.#historyGate.refusal(user);
    if (refusal !== undefined) return refusal;
    await this.#host.agent();
    return historyOf(this.#store, user, after);
  }
}
