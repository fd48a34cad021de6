/**
 * A person may take days to decide, and no program should have to run meanwhile. `ApprovalAgent` is the public class that asks, sleeps,
 * and wakes for the result. It has only the app's methods: `object_approvals.ts` builds the parts behind them.
 */
import type { UserAddress } from "@conclave/client";
import type { Party, Reply } from "@conclave/client/app";
import { AgentObject } from "@conclave/client/cloudflare";
import {
  AGENT_EXTENSION,
  AGENT_HOST,
  type AgentExtension,
  type AgentHost,
  type Answer,
} from "@conclave/client/extension";
import { Filter, type ListApprovalsOptions } from "../asking/filter.js";
import type { WithdrawOptions } from "../asking/owned_requests.js";
import { submitApproval, withdrawApproval } from "../asking/request.js";
import type { ApprovalResult, AskedApproval } from "../asking/result.js";
import type { ApprovalOptions } from "../asking/terms.js";
import type { ApprovalCallback } from "../http/callbacks.js";
import { ALL_OWNERS } from "../http/http_approvals.js";
import type { ApprovalsCall, Role } from "../http/rules/call.js";
import { ObjectApprovals, type OpenApprovals } from "./object_approvals.js";

/**
 * An `AgentObject` that asks for approvals. It keeps every approval's receipt in its *receipt store*, which `conclave operate backup`
 * copies. A successor inherits the receipts and the used keys, and its predecessor's open requests are `lost`.
 *
 * It cannot decide approvals, and rejects those that others ask of it. `onError` hears of that, and once of each approval that a former
 * agent has left unfinished. `options` is also called for each page of a user's history.
 *
 * An existing `AgentObject` can become an `ApprovalAgent`. Once it has asked for an approval, it must stay one.
 *
 * @example
 * ```ts
 * export class Shop extends ApprovalAgent<Env> {
 *   order(user: UserAddress, key: string) {
 *     return this.requestApproval(user, { key, text: "Buy two chairs?" });
 *   }
 *   protected onApproval({ outcome }: ApprovalResult) {
 *     return `The order is ${outcome}.`;
 *   }
 * }
 * ```
 */
export abstract class ApprovalAgent<Env = unknown> extends AgentObject<Env> {
  // The host passes on what `ObjectApprovals.open` has returned.
  readonly #approvals = new ObjectApprovals(this[AGENT_HOST] as AgentHost<OpenApprovals>, {
    onApproval: (result) => this.onApproval?.(result),
    approvalCallback: () => this.approvalCallback?.(),
  });

  /** Not for apps. It connects the approvals to the `AgentObject`. */
  protected override readonly [AGENT_EXTENSION]: AgentExtension = this.#approvals;

  /**
   * Handles the result of every approval that this object's code has asked for, also of one that was withdrawn or has expired. It gets
   * none of {@link routeApprovals}. Returns a reply for the devices that were asked, if there is one.
   *
   * A result comes again, with `wasStored`, if this method throws or the object is reset in it. So act only once for each `key`.
   */
  protected onApproval?(result: ApprovalResult): Reply | Promise<Reply>;

  /**
   * Says where to tell a program that a request of {@link routeApprovals} has ended, if the request has a `state`. Called for each
   * attempt. An attempt that fails goes to `onError`, and is repeated for about a week.
   */
  protected approvalCallback?(): ApprovalCallback | undefined;

  /**
   * Asks for an approval, like `requestApproval` of `@conclave/approvals`, but resolves when the request is stored. The object
   * then sleeps, and {@link ApprovalAgent.onApproval} gets the result. Safe to repeat.
   *
   * @throws the errors of `Endpoint.open` and of that function, and `resource-exhausted` if the agent has posted 16 MiB to an
   * addressee on this day of UTC. A new key fails with `unavailable` while a restore has not added the agent's receipts.
   */
  protected async requestApproval(to: Party | readonly Party[], options: ApprovalOptions): Promise<void> {
    await this.use((endpoint) => submitApproval(endpoint, to, options));
  }

  /** Like `withdrawApproval` of `@conclave/approvals`. {@link ApprovalAgent.onApproval} gets the result too. */
  protected withdrawApproval(key: string, options?: WithdrawOptions): Promise<ApprovalResult> {
    return this.use((endpoint) => withdrawApproval(endpoint, key, options));
  }

  /** Like `findApproval` of `@conclave/approvals`. It opens the agent only for an open request, so it finds receipts also if the agent cannot open. */
  protected findApproval(key: string): Promise<AskedApproval | undefined> {
    return this.#approvals.kept.find(["app"], key);
  }

  /**
   * Like `listApprovals` of `@conclave/approvals`. It opens the agent only for the open requests.
   *
   * `includeHttp` adds the requests of {@link routeApprovals}, for an auditor. Do not act on those: their caller has chosen the input
   * and the approvers.
   */
  protected async *listApprovals(
    options: ListApprovalsOptions & { readonly includeHttp?: boolean | undefined } = {},
  ): AsyncIterableIterator<AskedApproval> {
    const { includeHttp, ...filter } = options;
    for await (const [, approval] of this.#approvals.kept.list(includeHttp ? ALL_OWNERS : ["app"], new Filter(filter)))
      if (approval !== undefined) yield approval;
  }

  /** @internal A call that `routeApprovals` has admitted. */
  conclaveApprovals(call: ApprovalsCall, body: ReadableStream | null, role: Role): Promise<Answer> {
    return this.#approvals.http.answer(call, body, role);
  }

  /** @internal A page of the receipts of a user whom `routeApprovals` has authenticated. */
  conclaveHistory(user: UserAddress, after: string | undefined): Promise<Answer> {
    return this.#approvals.history(user, after);
  }
}
