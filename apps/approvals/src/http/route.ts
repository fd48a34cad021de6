/**
 * Programs and the operator reach an agent's approvals over HTTP, but only the app's Worker can call its Durable Object. This router runs
 * there. It finds the caller's role, parses the call, and forwards it to the object, where `http_approvals.ts` handles it.
 */
import { ConclaveError } from "@conclave/client";
import type { Caller } from "@conclave/client/cloudflare";
import { type Answer, answerProgram, failure } from "@conclave/client/extension";
import { HISTORY_PATH, type ReceiptsOptions, routeHistory } from "./history_route.js";
import { type ApprovalsCall, mayMake, parseCall, resourceOf, type Role } from "./rules/call.js";

/** The options of {@link routeApprovals}. */
export interface RouteApprovalsOptions {
  /**
   * Returns the agent as which the caller may ask, or `null`. `agent` is the object's name for `getByName`: never take it from the
   * request unchecked. The request has no body and no cookies. A `user` is refused. See `agentWithSecret`.
   */
  readonly authenticate?: ((request: Request) => Caller | Promise<Caller>) | undefined;
  /**
   * Like `authenticate`, for `conclave approvals` and `conclave operate`. The operator can read **all** requests of the agent, also
   * those of its own code, check the agent, restore receipts and erase a user. It can neither ask nor withdraw. It is called first, so give the operator another secret than the programs.
   */
  readonly authenticateOperator?: ((request: Request) => Caller | Promise<Caller>) | undefined;
  /** Serves each user's ended approvals at `/conclave/approvals/mine`, for the option `history` of `useApprovals`. */
  readonly receipts?: ReceiptsOptions | undefined;
}

interface Agents {
  getByName(name: string): {
    conclaveApprovals(call: ApprovalsCall, body: ReadableStream | null, role: Role): Promise<Answer>;
    conclaveHealth(): Promise<Answer>;
  };
}

/**
 * Lets programs in any language ask for approvals through an {@link ApprovalAgent}, under `/conclave/approvals`. `agents` is the
 * binding of its class. Resolves with `null` for every other request, and has then not read its body.
 *
 * A caller asks as its agent, and cannot approve. It can read and withdraw only the requests that came over HTTP, and
 * {@link ApprovalAgent.onApproval} does not get their results. All callers of one agent count as one: to keep two programs apart, give each an agent.
 *
 * @example
 * ```ts
 * const authenticate = agentWithSecret("shop", env.APPROVALS_SECRET);
 * return (await routeApprovals(request, env.Shop, { authenticate })) ?? myApp(request);
 * ```
 */
export async function routeApprovals(
  request: Request,
  agents: { getByName(name: string): object },
  options: RouteApprovalsOptions,
): Promise<Response | null> {
  const url = new URL(request.url);
  if (HISTORY_PATH.test(url.pathname)) return routeHistory(request, agents, options.receipts);
  if (resourceOf(url) === undefined) return null;
  return answerProgram<Role>(request, {
    roles: [
      { role: "operator", authenticate: options.authenticateOperator },
      { role: "caller", authenticate: options.authenticate },
    ],
    async answer(agent, role) {
      const call = parseCall(request.method, url, request.headers);
      if (mayMake(role, call)) {
        const object = (agents as Agents).getByName(agent);
        return call.kind === "health" ? object.conclaveHealth() : object.conclaveApprovals(call, request.body, role);
      }
      const message =
        role === "operator"
          ? "the operator's secret can neither ask nor withdraw"
          : "this call needs the operator's secret";
      return failure(new ConclaveError("permission-denied", message), 403);
    },
  });
}
