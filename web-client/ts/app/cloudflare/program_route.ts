/**
 * A route that takes a program's secret must not be usable from a browser, which would add the visitor's cookies by itself. This file
 * has that check and the authentication for all such routes, and turns their answers and errors into responses. It runs in the app's Worker.
 */
import { createLog } from "../../endpoint/index.js";
import { ConclaveError, hasCode } from "../../rules/errors.js";
import { errorFields } from "../../rules/log/line.js";
import { type Answer, failure, workerFailure } from "./rules/answer.js";

const SECRET_LENGTH_MIN = 32;

/** The agent's `logger` is in its object, which the Worker has just failed to reach. */
const log = /* @__PURE__ */ createLog(undefined);

/** Who has sent a request, in the form that `routeConclave` takes too. */
export type Caller = { readonly agent: string } | { readonly user: string } | null | undefined;

/** A route whose callers are programs. */
export interface ProgramRoute<Role> {
  /** The caller has the first role whose function knows it. Each gets the request without its body and its cookies. */
  readonly roles: readonly {
    readonly role: Role;
    /** The app's function that recognises a caller of this role. */
    readonly authenticate: ((request: Request) => Caller | Promise<Caller>) | undefined;
  }[];
  /** Calls the object that has the name `agent`. A `ConclaveError` is sent to the caller, and any other error is logged. */
  answer(agent: string, role: Role): Promise<Answer>;
}

/** Authenticates a request of the route, and answers it. Never rejects. */
export async function answerProgram<Role>(request: Request, route: ProgramRoute<Role>): Promise<Response> {
  const { status, body } = await answer(request, route).catch((thrown: unknown) =>
    answerError("authenticate failed", thrown),
  );
  const headers = { "cache-control": "no-store", ...(status === 401 && { "www-authenticate": "Bearer" }) };
  return Response.json(body, { status, headers });
}

async function answer<Role>(request: Request, route: ProgramRoute<Role>): Promise<Answer> {
  const headers = new Headers(request.headers);
  const forbidden = (who: string) =>
    failure(new ConclaveError("permission-denied", `this route is for programs, and not for ${who}`), 403);
  if (headers.has("origin")) return forbidden("pages");
  // Cookies are no reason to refuse, because some programs return those of a proxy.
  headers.delete("cookie");
  const bare = new Request(request.url, { method: request.method, headers });
  for (const { role, authenticate } of route.roles) {
    const login = await authenticate?.(bare);
    if (!login) continue;
    if ("user" in login) return forbidden("users");
    if (typeof login.agent !== "string") break;
    // Usually the object was reset. Strangers cannot use up the rate limit of this message.
    return route.answer(login.agent, role).catch((thrown: unknown) => answerError("call of the agent failed", thrown));
  }
  return failure(
    new ConclaveError("unauthenticated", "send the agent's secret as `Authorization: Bearer SECRET`"),
    401,
  );
}

function answerError(message: string, thrown: unknown): Answer {
  if (thrown instanceof ConclaveError) return failure(thrown, hasCode(thrown, "unimplemented") ? 405 : undefined);
  log.error(message, errorFields(thrown));
  return workerFailure();
}

/**
 * Makes the `authenticateOperator` of {@link routeOperator}, or a like option of another route: a request with `Authorization: Bearer SECRET` reaches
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
