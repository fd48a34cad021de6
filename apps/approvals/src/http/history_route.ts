/**
 * A user's new device is not in the conversations in which her earlier approvals ended. It reads them from this route instead.
 *
 * The route runs in the app's Worker: it checks the origin and the login, and then calls the agent's object. `deciding/history.ts`
 * is its client.
 */
import { ConclaveError, type ErrorCode, type UserAddress } from "@conclave/client";
import type { Caller } from "@conclave/client/cloudflare";
import {
  abortable,
  type Answer,
  createLog,
  errorFields,
  failure,
  isUserId,
  withDeadline,
  workerFailure,
} from "@conclave/client/extension";
import { env } from "cloudflare:workers";
import { originProblem } from "./rules/origins.js";

export const HISTORY_PATH = /^\/conclave\/approvals\/mine\/?$/;

/** As long as the backend waits for the same function. */
const LOGIN_LIMIT = { ms: 5_000, late: () => new Error("`users` has not answered within five seconds") };

/** `originProblem` decides who is served. With `*`, a browser shows a page of another origin nothing that a cookie has opened. */
const HEADERS = {
  "cache-control": "no-store",
  "x-content-type-options": "nosniff",
  "access-control-allow-origin": "*",
};
const PREFLIGHT_HEADERS = { "access-control-allow-headers": "authorization, *", "access-control-max-age": "86400" };

const log = /* @__PURE__ */ createLog(undefined);

/** Who may read an agent's receipts at `/conclave/approvals/mine`. */
export interface ReceiptsOptions {
  /** The object's name for `getByName`. It stays the same when the agent gets a successor. */
  readonly agent: string;
  /**
   * Finds the user in your own session, like the `authenticate` of `routeConclave`: the request has its cookies and its `authorization`
   * header. Each user can then read the ended approvals that have that user in `to`, with their files. **So can a thief of the login,**
   * also while the user is suspended.
   *
   * The route refuses everybody without this option, and if the agent has `newDevices: "ask"`. A page of another origin must be in
   * `CONCLAVE_ALLOWED_ORIGINS`. A user may read 60 pages in a minute.
   */
  readonly users?: ((request: Request) => Caller | Promise<Caller>) | undefined;
}

interface Agents {
  getByName(name: string): { conclaveHistory(user: UserAddress, after: string | undefined): Promise<Answer> };
}

const refusal = (status: number, code: ErrorCode, message: string): Answer =>
  failure(new ConclaveError(code, message), status);

export async function routeHistory(
  request: Request,
  agents: { getByName(name: string): object },
  options: ReceiptsOptions | undefined,
): Promise<Response> {
  if (request.method === "OPTIONS")
    return new Response(null, { status: 204, headers: { ...HEADERS, ...PREFLIGHT_HEADERS } });
  const { status, body } = await answer(request, agents as Agents, options).catch((thrown: unknown) => {
    log.error("call for the history failed", errorFields(thrown));
    return workerFailure();
  });
  return Response.json(body, {
    status,
    headers: { ...HEADERS, ...(status === 401 && { "www-authenticate": "Bearer" }) },
  });
}

async function answer(request: Request, agents: Agents, options: ReceiptsOptions | undefined): Promise<Answer> {
  const { method, headers } = request;
  const url = new URL(request.url);
  const allowed = env["CONCLAVE_ALLOWED_ORIGINS"];
  const problem = originProblem(url, headers, typeof allowed === "string" ? allowed : "");
  if (problem !== undefined) return refusal(403, "permission-denied", problem);
  if (method !== "GET") return refusal(405, "unimplemented", `${url.pathname} does not take ${method}`);
  if (options?.users === undefined)
    return refusal(
      404,
      "not-found",
      "this Worker serves no history: pass `receipts: { agent, users }` to `routeApprovals`",
    );
  const { agent, users } = options;
  if (typeof agent !== "string") throw new TypeError("`receipts.agent` is not the name of an object");
  const login = await withDeadline(LOGIN_LIMIT, undefined, (late) => abortable(Promise.resolve(users(request)), late));
  if (!login) return refusal(401, "unauthenticated", "the caller is not logged in to the app");
  if (!("user" in login)) return refusal(403, "permission-denied", "this route is for users, and not for programs");
  if (!isUserId(login.user)) throw new TypeError("`users` has returned no well-formed id of 1 to 256 bytes");
  const names = [...url.searchParams.keys()].join();
  if (names !== "" && names !== "after") return refusal(400, "invalid-options", "this call has one parameter, `after`");
  return agents.getByName(agent).conclaveHistory(`user:${login.user}`, url.searchParams.get("after") ?? undefined);
}
