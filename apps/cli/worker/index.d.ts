/**
 * Runs the backend inside your own Worker. See the guide "Add Conclave to your Worker".
 *
 * @module conclave/worker
 */
import { DurableObject, WorkerEntrypoint } from "cloudflare:workers";

/**
 * The identity of a request's sender. `user` is an id of 1 to 256 bytes, which users must not be able to choose
 * themselves. `agent` vouches for a program, which may then register that name. `null` defers to the deployment's other
 * credentials.
 */
export type Login = { readonly user: string } | { readonly agent: string } | null | undefined;

/** The options of {@link routeConclave}. */
export interface RouteOptions {
  /** The path under which the backend is served, which the client uses as its `url`. Defaults to `"/conclave"`. */
  readonly prefix?: string | undefined;
  /**
   * Identifies the caller using your own session handling. The request includes the URL and headers, but no body. A
   * client's `credential` arrives in the `authorization` header. A call on a WebSocket, such as a publish, has the
   * headers of the handshake.
   *
   * It runs for every call, so keep it fast. If it throws, the call fails with `UNAVAILABLE`. When this option is set,
   * cross-origin requests are rejected unless `CONCLAVE_ALLOWED_ORIGINS` lists their origin.
   *
   * It also runs once a minute for each open stream, with the stream's original headers. The stream ends if the result
   * changes, but usually not if it throws, so look the session up each time and return `null` once it has ended.
   *
   * It does not run for file transfers, because an upload carries a ticket from an earlier call and downloads are
   * encrypted. It never grants access to the operator's commands.
   */
  readonly authenticate?: ((request: Request) => Login | Promise<Login>) | undefined;
}

/**
 * Handles a request for the backend or for the `PREFIX/verify/` page. Resolves to `null` for any other request, leaving
 * its body unread.
 *
 * @throws TypeError if an option is invalid or unknown.
 *
 * @example
 * ```ts
 * export { ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";
 * export default {
 *   fetch: async (request, env, ctx) => (await routeConclave(request, env, ctx, { authenticate })) ?? myApp(request),
 * } satisfies ExportedHandler<Env>;
 * ```
 */
export function routeConclave(
  request: Request,
  env: object,
  ctx: { waitUntil(promise: Promise<unknown>): void },
  options?: RouteOptions,
): Promise<Response | null>;

/**
 * Suspends a user and all their devices until {@link resumeUser} is called. Idempotent. The backend rejects
 * the user's calls and ends their open streams within about a minute.
 *
 * @param user `user:` followed by the id from your login. The user need not have a device yet.
 * @throws TypeError if `user` is not in that form. Error if the id is longer than 256 bytes, if the Registry does not
 *   respond, or if 1,000 callers are already suspended.
 */
export function suspendUser(
  user: `user:${string}`,
  env: object,
  ctx: { waitUntil(promise: Promise<unknown>): void },
): Promise<void>;

/**
 * Lifts a user's suspension, even one imposed by the operator. Idempotent. Takes the same arguments and throws the same
 * errors as {@link suspendUser}.
 */
export const resumeUser: typeof suspendUser;

/** Records names and devices. Export it from your Worker, and bind it as `ConclaveRegistry`. */
export class ConclaveRegistry extends DurableObject {}

/** Allocates the ids of envelopes. Export it from your Worker, and bind it as `ConclaveSequencer`. */
export class ConclaveSequencer extends DurableObject {}

/** Stores envelopes, files and push subscriptions. Export it from your Worker, and bind it as `ConclaveShard`. */
export class ConclaveShard extends DurableObject {}

/**
 * The entrypoint through which your Worker's own `AgentObject`s reach the backend without an address, credential or
 * token. Export it from your Worker; it needs no binding. **Never forward an external request to it,** because its
 * caller can register any unused name.
 */
export class ConclaveEntrypoint extends WorkerEntrypoint {}
