/**
 * The route in the app's Worker through which `conclave operate` checks an agent's health, erases a user from it, and
 * backs up its orders. It is needed because the backend cannot access an agent's Durable Object.
 * `operator_calls.ts` does the actual work.
 *
 * The route must not be usable from a browser, which would attach the visitor's cookies automatically.
 */
import { createLog } from "../endpoint/log.js";
import { ConclaveError, type ErrorCode } from "../rules/errors.js";
import { errorFields } from "../rules/log/line.js";
import { readBody } from "../rules/util/read_body.js";
import {
  type OrderRow,
  parseReadRequest,
  parseRestoreRequest,
  RESTORE_BYTES_MAX,
} from "./approvals/rules/order_backup.js";
import { type JsonResponse, failureResponse } from "./rules/json_response.js";
import { type EraseRequest, parseEraseRequest, parsePurgeRequest, type PurgeRequest } from "./rules/erasure.js";

const PATH = /^\/conclave\/agent-operator\/(erase|health|purge|read-orders|restore-orders)\/?$/;
const BODY_BYTES_MAX = 131_072;
const SECRET_LENGTH_MIN = 32;

/**
 * A console log for the route's errors. The agent's `logger` is unavailable here, because it lives in the object that
 * the Worker has just failed to reach.
 */
const log = /* @__PURE__ */ createLog(undefined);

/** The authenticated sender of a request, in the same form that `routeConclave` accepts. */
export type Caller = { readonly agent: string } | { readonly user: string } | null | undefined;

/** The options of {@link routeOperator}. */
export interface RouteOperatorOptions {
  /**
   * Authenticates the operator, and returns the agent that they may operate, or `null` to reject the request. That
   * includes reading all of its orders. `agent` is the object name passed to `getByName`, so never take it from the
   * request unchecked. The request has its body and cookies removed. Returning a `user` rejects the request. See
   * {@link authenticateWithSecret}.
   */
  readonly authenticateOperator: (request: Request) => Caller | Promise<Caller>;
}

/** A parsed call, which the route passes to the agent's `conclaveOperate` method. */
export type OperatorCall =
  | { readonly name: "health" }
  | { readonly name: "erase"; readonly erasure: EraseRequest }
  | { readonly name: "purge"; readonly purge: PurgeRequest }
  | { readonly name: "read-orders"; readonly after: string }
  | { readonly name: "restore-orders"; readonly rows: readonly OrderRow[] };

/**
 * Handles the requests with which `conclave operate` checks an {@link AgentObject}, erases a user from it, and backs up
 * and restores its orders. `agents` is the namespace through which your other routes reach the agent; see
 * {@link withPlacement}. For any other request, resolves with `null` without reading the body.
 *
 * @example
 * ```ts
 * const authenticateOperator = authenticateWithSecret("shouter", env.CONCLAVE_OPERATOR_TOKEN);
 * const agents = withPlacement(env.Shouter, env);
 * return (await routeOperator(request, agents, { authenticateOperator })) ?? myApp(request);
 * ```
 */
export async function routeOperator(
  request: Request,
  agents: { getByName(name: string): object },
  options: RouteOperatorOptions,
): Promise<Response | null> {
  const call = PATH.exec(new URL(request.url).pathname)?.[1];
  if (call === undefined) return null;
  const { status, body } = await handleOperatorCall(call, request, agents, options).catch((thrown: unknown) =>
    workerFailure("authenticate failed", thrown),
  );
  const headers = { "cache-control": "no-store", ...(status === 401 && { "www-authenticate": "Bearer" }) };
  return Response.json(body, { status, headers });
}

/**
 * Authenticates the operator and forwards the call to their agent, or returns an error response. Rejects only if the
 * app's `authenticateOperator` does.
 */
async function handleOperatorCall(
  call: string,
  request: Request,
  agents: { getByName(name: string): object },
  { authenticateOperator }: RouteOperatorOptions,
): Promise<JsonResponse> {
  const headers = new Headers(request.headers);
  if (headers.has("origin"))
    return errorResponse(403, "permission-denied", "this route cannot be called from a web page");
  // Strip cookies instead of refusing the request, because some non-browser clients send back cookies set by a proxy.
  headers.delete("cookie");
  const caller = await authenticateOperator(new Request(request.url, { method: request.method, headers }));
  if (caller && "user" in caller)
    return errorResponse(403, "permission-denied", "this route is for operators, not users");
  if (typeof caller?.agent !== "string")
    return errorResponse(401, "unauthenticated", "send the operator's token as `Authorization: Bearer TOKEN`");
  try {
    const parsed = await readCall(call, request);
    if ("status" in parsed) return parsed;
    const agent = agents.getByName(caller.agent) as { conclaveOperate(call: OperatorCall): Promise<JsonResponse> };
    return await agent.conclaveOperate(parsed);
  } catch (thrown) {
    // An exception here usually means that the Durable Object was reset. It is safe to log, because only authenticated
    // callers get this far, so strangers cannot exhaust the log's rate limit.
    return workerFailure("call to the agent failed", thrown);
  }
}

/** Checks and parses a call's request, or returns the response that rejects it. */
async function readCall(name: string, { method, url, headers, body }: Request): Promise<OperatorCall | JsonResponse> {
  if (name === "health")
    return method === "GET" ? { name } : errorResponse(405, "unimplemented", "this call requires GET");
  if (method !== "POST") return errorResponse(405, "unimplemented", "this call requires POST");
  if (new URL(url).search !== "") return errorResponse(400, "invalid-options", "this call takes no query parameters");
  if (!/^application\/json\s*(;\s*charset="?utf-8"?)?$/i.test(headers.get("content-type") ?? ""))
    return errorResponse(400, "invalid-options", "send `Content-Type: application/json`");
  const bytesMax = name === "restore-orders" ? RESTORE_BYTES_MAX : BODY_BYTES_MAX;
  const json = await (await readBody(body, bytesMax))?.arrayBuffer();
  if (json === undefined) return errorResponse(413, "too-large", `the body exceeds ${bytesMax} bytes`);
  try {
    if (name === "purge") return { name, purge: parsePurgeRequest(json) };
    if (name === "read-orders") return { name, after: parseReadRequest(json) };
    if (name === "restore-orders") return { name, rows: parseRestoreRequest(json) };
    return { name: "erase", erasure: parseEraseRequest(json) };
  } catch (thrown) {
    if (thrown instanceof ConclaveError) return failureResponse(thrown, 400);
    throw thrown;
  }
}

const errorResponse = (status: number, code: ErrorCode, message: string): JsonResponse =>
  failureResponse(new ConclaveError(code, message), status);

/**
 * Logs an unexpected error and returns a generic failure response. The error's text may come from the app, so it is not
 * sent to the caller.
 */
function workerFailure(message: string, thrown: unknown): JsonResponse {
  log.error(message, errorFields(thrown));
  return failureResponse(new ConclaveError("unavailable", "the Worker failed: see its log", { retryable: true }));
}

/**
 * Creates an `authenticateOperator` callback for {@link routeOperator} that grants access to `agent` for requests with
 * `Authorization: Bearer SECRET`. The comparison does not leak the secret through timing. **If `secret` is missing or
 * shorter than 32 characters, every caller is rejected.**
 */
export function authenticateWithSecret(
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
