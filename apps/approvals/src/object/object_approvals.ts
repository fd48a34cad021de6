/**
 * An `AgentObject` knows nothing of approvals. This extension builds all that an `ApprovalAgent` has beyond it. Start at `open`.
 *
 * The receipt store and the HTTP API answer while the agent sleeps, so they are built once. All other parts need the endpoint, and
 * are built each time the agent wakes. Nothing here needs Cloudflare's runtime, so a simulation can run the same wiring.
 */
import type { UserAddress } from "@conclave/client";
import type { Reply } from "@conclave/client/app";
import type { AgentExtension, AgentHost, Answer, OpenExtension, Opening } from "@conclave/client/extension";
import type { ApprovalResult } from "../asking/result.js";
import { INDEX } from "../asking/rules/asked.js";
import type { ApprovalLimits } from "../delivery/rules/limits.js";
import type { ApprovalCallback } from "../http/callbacks.js";
import { historyOf } from "../http/history.js";
import { HistoryGate } from "../http/history_gate.js";
import { HttpApprovals } from "../http/http_approvals.js";
import { ListingCheck } from "../http/listing_check.js";
import { type ApprovalParts, buildApprovalParts } from "../parts.js";
import { KeptApprovals } from "../receipt_store/kept_approvals.js";
import { OperatorCalls } from "../receipt_store/operator_calls.js";
import { ReceiptStore } from "../receipt_store/receipt_store.js";
import { ReceiptUpkeep } from "../receipt_store/upkeep.js";
import { firstTime } from "../tables/table.js";
import { ApprovalEraser } from "./eraser.js";
import { PostBudget } from "./post_budget.js";
import { RequestRefuser } from "./request_refuser.js";
import { ResultDispatcher } from "./result_dispatcher.js";

/** The methods of the app's subclass. */
export interface ApprovalApp {
  onApproval(result: ApprovalResult): Reply | Promise<Reply>;
  approvalCallback(): ApprovalCallback | undefined;
}

/** The parts that exist only while the agent is awake. */
export interface OpenApprovals extends OpenExtension, Pick<Opening, "former"> {
  readonly parts: ApprovalParts;
  readonly listing: ListingCheck;
}

export class ObjectApprovals implements AgentExtension {
  /** Finds and lists approvals, and keeps the receipt store in step with the agent's own store. */
  readonly kept: KeptApprovals;
  readonly operator: OperatorCalls;
  readonly http: HttpApprovals;
  readonly #host: AgentHost<OpenApprovals>;
  readonly #app: ApprovalApp;
  readonly #store: ReceiptStore;
  readonly #historyGate: HistoryGate;
  readonly #limits: ApprovalLimits | undefined;

  /** Only a simulation passes `limits`. */
  constructor(host: AgentHost<OpenApprovals>, app: ApprovalApp, limits?: ApprovalLimits) {
    this.#host = host;
    this.#app = app;
    this.#limits = limits;
    this.#store = new ReceiptStore(host.storage);
    this.#historyGate = new HistoryGate(() => host.options());
    this.kept = new KeptApprovals(this.#store, host);
    this.operator = new OperatorCalls(this.#store, host);
    this.http = new HttpApprovals(host, this.kept, this.operator, () => app.approvalCallback());
  }

  /** Called each time the agent wakes. `opening` has its new endpoint, and in `former` the agents that it has replaced. */
  async open(opening: Opening): Promise<OpenApprovals> {
    const { former, isUpgrade, runExclusive } = opening;
    const { kept, http } = this;
    const { storage, report: onError } = this.#host;
    const budget = new PostBudget(opening.budget);
    const parts = buildApprovalParts(opening.endpoint, { keeper: kept, budget, onError, limits: this.#limits });
    const { endpoint } = parts;
    if (isUpgrade || !this.#store.exists) await kept.adoptAll(parts);
    if (former.length > 0) this.#store.registryKey = (await endpoint.registryKey()).x;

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

  health(): { receipts: "kept" | "awaited" } {
    return { receipts: this.#store.isRestoring ? "awaited" : "kept" };
  }

  /** A page of the receipts of a user whom `routeApprovals` has authenticated. */
  async history(user: UserAddress, after: string | undefined): Promise<Answer> {
    const refusal = await this.#historyGate.refusal(user);
    if (refusal !== undefined) return refusal;
    await this.#host.agent();
    return historyOf(this.#store, user, after);
  }
}
