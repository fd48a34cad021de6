/**
 * The backend cannot reach into an agent's object, so `conclave operate` needs a route in the app's Worker to check the agent, and to
 * erase a user there. This is that route. `health.ts` and `erasure.ts` do the work.
 *
 * The route must not be usable from a browser, which would add the visitor's cookies by itself.
 */
import { createLog } from "../endpoint/log.js";
import { ConclaveError, type ErrorCode } from "../rules/errors.js";
import { errorFields } from "../rules/log/line.js";
import { readBody } from "../rules/util/read_body.js";
import { type JsonResponse, failure } from "./rules/answer.js";
import { type Erasure, parseErasure } from "./rules/erasure.js";

const PATH = /^\/conclave\/agent-operator\/(erase|health)\/?$/;
const BODY_BYTES_MAX = 131_072;
const SECRET_LENGTH_MIN = 32;

/** The agent's `logger` is in its object, which the Worker has just failed to reach. */
const log = /* @__PURE__ */ createLog(undefined);

/** Who has sent a request, in the form that `routeConclave` takes too. */
export type Caller = { readonly agent: string } | { readonly user: string } | null | undefined;

/** The options of {@link routeOperator}. */
export interface RouteOperatorOptions {
  /**
   * Returns the agent that the operator may check and erase in, or `null`. `agent` is the object's name for `getByName`: never take it from the
   * request unchecked. The request has no body and no cookies. A `user` is refused. See {@link agentWithSecret}.
   */
  readonly authenticateOperator: (request: Request) => Caller | Promise<Caller>;
}

/** The methods of an `AgentObject` that this route calls. */
interface AgentStub {
  conclaveErase(erasure: Erasure): Promise<JsonResponse>;
  conclaveHealth(): Promise<JsonResponse>;
}

/**
 * Lets `conclave operate` check an {@link AgentObject}, and erase a user's conversations from it. `agents` is the binding of its class.
 * Resolves with `null` for every other request, and has then not read its body.
 *
 * @example
 * ```ts
 * const authenticateOperator = agentWithSecret("shouter", env.CONCLAVE_OPERATOR_TOKEN);
 * return (await routeOperator(request, env.Shouter, { authenticateOperator })) ?? myApp(request);
 * ```
 */
export async function routeOperator(
  request: Request,
  agents: { getByName(name: string): object },
  options: RouteOperatorOptions,
): Promise<Response | null> {
  const call = PATH.exec(new URL(request.url).pathname)?.[1];
  if (call === undefined) return null;
  const { status, body } = await answerCall(call, request, agents, options).catch((thrown: unknown) =>
    workerFailure("authenticate failed", thrown),
  );
  const headers = { "cache-control": "no-store", ...(status === 401 && { "www-authenticate": "Bearer" }) };
  return Response.json(body, { status, headers });
}

/** Passes the call to the operator's agent, or refuses the caller. Rejects only if the app's `authenticateOperator` does. */
async function answerCall(
  call: string,
  request: Request,
  agents: { getByName(name: string): object },
  { authenticateOperator }: RouteOperatorOptions,
): Promise<JsonResponse> {
  const headers = new Headers(request.headers);
  if (headers.has("origin")) return refusal(403, "permission-denied", "this route is not for pages");
  // Cookies are no reason to refuse, because some programs return those of a proxy.
  headers.delete("cookie");
  const caller = await authenticateOperator(new Request(request.url, { method: request.method, headers }));
  if (caller && "user" in caller) return refusal(403, "permission-denied", "this route is not for users");
  if (typeof caller?.agent !== "string")
    return refusal(401, "unauthenticated", "send the operator's token as `Authorization: Bearer TOKEN`");
  try {
    const agent = agents.getByName(caller.agent) as AgentStub;
    return await (call === "health" ? answerHealth(request, agent) : answerErase(request, agent));
  } catch (thrown) {
    // Usually the object was reset. Strangers cannot use up the log's rate limit for this message.
    return workerFailure("call of the agent failed", thrown);
  }
}

async function answerHealth({ method }: Request, agent: AgentStub): Promise<JsonResponse> {
  return method === "GET" ? agent.conclaveHealth() : refusal(405, "unimplemented", "this call takes only GET");
}

async function answerErase({ method, url, headers, body }: Request, agent: AgentStub): Promise<JsonResponse> {
  if (method !== "POST") return refusal(405, "unimplemented", "this call takes only POST");
  if (new URL(url).search !== "") return refusal(400, "invalid-options", "this call has no parameters");
  if (!/^application\/json\s*(;\s*charset="?utf-8"?)?$/i.test(headers.get("content-type") ?? ""))
    return refusal(400, "invalid-options", "send `Content-Type: application/json`");
  const json = await readBody(body, BODY_BYTES_MAX);
  if (json === undefined) return refusal(413, "too-large", `the body has more than ${BODY_BYTES_MAX} bytes`);
  let erasure: Erasure;
  try {
    erasure = parseErasure(await json.arrayBuffer());
  } catch (thrown) {
    if (thrown instanceof ConclaveError) return failure(thrown, 400);
    throw thrown;
  }
  return agent.conclaveErase(erasure);
}

const refusal = (status: number, code: ErrorCode, message: string): JsonResponse =>
  failure(new ConclaveError(code, message), status);

/** The text of an unexpected error may be the app's, so only the log gets it. */
function workerFailure(message: string, thrown: unknown): JsonResponse {
  log.error(message, errorFields(thrown));
  return failure(new ConclaveError("unavailable", "the Worker has failed, and its log says why", { retryable: true }));
}

/**
 * Makes the `authenticateOperator` of {@link routeOperator}: a request with `Authorization: Bearer SECRET` reaches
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
