/**
 * The router of the approvals' HTTP API, in the app's Worker. It authenticates the caller, parses the call, and forwards it to that
 * agent's Durable Object, where `http_approvals.ts` handles it. Decision 0075 gives the reasons.
 */
import { createLog } from "../../endpoint/index.js";
import { ConclaveError, hasCode } from "../../rules/errors.js";
import { type Answer, failure, workerFailure } from "../../rules/http/answer.js";
import { type Call, mayMake, parseCall, resourceOf, type Role } from "../../rules/http/call.js";
import { errorFields } from "../../rules/log/line.js";
import { HISTORY_PATH, type ReceiptsOptions, routeHistory } from "./history_route.js";

const SECRET_LENGTH_MIN = 32;

/** The agent's `logger` is in its object, which the Worker has just failed to reach. */
const log = /* @__PURE__ */ createLog(undefined);

/** Who has sent a request, in the form that `routeConclave` takes too. */
export type Caller = { readonly agent: string } | { readonly user: string } | null | undefined;

/** The options of {@link routeApprovals}. */
export interface RouteApprovalsOptions {
  /**
   * Returns the agent as which the caller may ask, or `null`. `agent` is the object's name for `getByName`: never take it from the
   * request unchecked. The request has no body and no cookies. A `user` is refused. See {@link agentWithSecret}.
   */
  readonly authenticate?: ((request: Request) => Caller | Promise<Caller>) | undefined;
  /**
   * Like `authenticate`, for `conclave approvals` and `conclave operate`. The operator can read **all** requests of the agent, also
   * those of its own code, restore receipts and erase a user. It can neither ask nor withdraw. It is called first, so give the operator another secret than the programs.
   */
  readonly authenticateOperator?: ((request: Request) => Caller | Promise<Caller>) | undefined;
  /** Serves each user's ended approvals at `/conclave/approvals/mine`, for the option `history` of `useApprovals`. */
  readonly receipts?: ReceiptsOptions | undefined;
}

interface Agents {
  getByName(name: string): { conclaveApprovals(call: Call, body: ReadableStream | null, role: Role): Promise<Answer> };
}

/**
 * Lets programs in any language ask for approvals through an {@link AgentObject}, under `/conclave/approvals`. `agents` is the
 * binding of its class. Resolves with `null` for every other request, and has then not read its body.
 *
 * A caller asks as its agent, and cannot approve. It can read and withdraw only the requests that came over HTTP, and
 * {@link AgentObject.onApproval} does not get their results. All callers of one agent count as one: to keep two programs apart, give each an agent.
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
  if (HISTORY_PATH.test(new URL(request.url).pathname)) return routeHistory(request, agents, options.receipts);
  if (resourceOf(new URL(request.url)) === undefined) return null;
  const { status, body } = await answer(request, agents as Agents, options).catch((thrown: unknown) =>
    answerError("authenticate failed", thrown),
  );
  const headers = { "cache-control": "no-store", ...(status === 401 && { "www-authenticate": "Bearer" }) };
  return Response.json(body, { status, headers });
}

async function answer(request: Request, agents: Agents, options: RouteApprovalsOptions): Promise<Answer> {
  const { method, url } = request;
  const headers = new Headers(request.headers);
  const forbidden = (who: string) =>
    failure(new ConclaveError("permission-denied", `this route is for programs, and not for ${who}`), 403);
  if (headers.has("origin")) return forbidden("pages");
  // A browser adds cookies by itself. They are no reason to refuse, because some programs return those of a proxy.
  headers.delete("cookie");
  const bare = new Request(url, { method, headers });
  const operator = await options.authenticateOperator?.(bare);
  const role = operator ? "operator" : "caller";
  const login = (operator || (await options.authenticate?.(bare))) ?? {};
  if ("user" in login) return forbidden("users");
  if (!("agent" in login) || typeof login.agent !== "string")
    return failure(
      new ConclaveError("unauthenticated", "send the agent's secret as `Authorization: Bearer SECRET`"),
      401,
    );
  const call = parseCall(method, new URL(url), headers);
  if (!mayMake(role, call)) {
    const message =
      role === "operator"
        ? "the operator's secret can neither ask nor withdraw"
        : "this call needs the operator's secret";
    return failure(new ConclaveError("permission-denied", message), 403);
  }
  try {
    return await agents.getByName(login.agent).conclaveApprovals(call, request.body, role);
  } catch (thrown) {
    // Usually the object was reset. Strangers cannot use up the rate limit of this message.
    return answerError("call for approvals failed", thrown);
  }
}

function answerError(message: string, thrown: unknown): Answer {
  if (thrown instanceof ConclaveError) return failure(thrown, hasCode(thrown, "unimplemented") ? 405 : undefined);
  log.error(message, errorFields(thrown));
  return workerFailure();
}

/**
 * Makes an `authenticate` or an `authenticateOperator` for {@link routeApprovals}: a request with `Authorization: Bearer SECRET` reaches
 * `agent`. The time that the comparison takes tells nothing about the secret.
 * **If `secret` is missing or has under 32 characters, every caller is refused.**
 */
export function agentWithSecret(
  agent: string,
  secret: string | undefined,
): (request: Request) => Promise<{ readonly agent: string } | null> {
  return async ({ headers }) => {
    const given = /^bearer +(.+)$/i.exec(headers.get("authorization") ?? "")?.[1];
    if (given === undefined || secret === undefined || secret.length < SECRET_LENGTH_MIN) return null;
    // Web Crypto compares two MACs in constant time.
    const bytes = (text: string) => new TextEncoder().encode(text);
    const key = await crypto.subtle.generateKey({ name: "HMAC", hash: "SHA-256" }, false, ["sign", "verify"]);
    const mac = await crypto.subtle.sign("HMAC", key, bytes(secret));
    return (await crypto.subtle.verify("HMAC", key, mac, bytes(given))) ? { agent } : null;
  };
}
