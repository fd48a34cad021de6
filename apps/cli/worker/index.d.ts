/** The backend inside your own Worker. See the guide "Add Conclave to your Worker". */
import { DurableObject, WorkerEntrypoint } from "cloudflare:workers";

/**
 * Who sent a request. `user` is any text of 1 to 256 bytes that the user cannot choose. `agent` vouches for a program, which may
 * then register that name. With `null`, the deployment's other credentials decide.
 */
export type Login = { readonly user: string } | { readonly agent: string } | null | undefined;

/** The options of {@link routeConclave}. */
export interface RouteOptions {
  /** The path under which the backend is served, and the client's `url`. The default is `"/conclave"`. */
  readonly prefix?: string | undefined;
  /**
   * Finds the caller in your own session. The request has the URL and the headers, but no body. A client's `credential` is in
   * its `authorization` header.
   *
   * It is called for every call, also for each call on a WebSocket, so keep it quick. If it throws, the call fails with
   * `UNAVAILABLE`. With this option, pages of other origins are refused unless `CONCLAVE_ALLOWED_ORIGINS` lists them.
   *
   * It is not called for the transfer of a file: an upload has a ticket from an earlier call, and a download is encrypted. A user
   * never gets the operator's commands.
   */
  readonly authenticate?: ((request: Request) => Login | Promise<Login>) | undefined;
}

/**
 * Answers a request for the backend or for the page `PREFIX/verify/`. Resolves with `null` for every other request, and has then
 * not read its body.
 *
 * @throws TypeError for a wrong or unknown option.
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
 * Suspends a user with all devices, until {@link resumeUser}. Safe to repeat.
 * The backend refuses the user's calls within about ten seconds.
 *
 * @param user `user:` and the id that your login gives. The user need not have a device yet.
 * @throws TypeError if `user` has another form. Error if the id has more than 256 bytes, if the Registry does not answer, or if 1,000
 * callers are suspended.
 */
export function suspendUser(
  user: `user:${string}`,
  env: object,
  ctx: { waitUntil(promise: Promise<unknown>): void },
): Promise<void>;

/** Lifts a user's suspension, also one by the operator. Safe to repeat. It has the arguments and errors of {@link suspendUser}. */
export const resumeUser: typeof suspendUser;

/** Records names and devices. Export it from your Worker, and bind it as `ConclaveRegistry`. */
export class ConclaveRegistry extends DurableObject {}

/** Allocates the ids of envelopes. Export it from your Worker, and bind it as `ConclaveSequencer`. */
export class ConclaveSequencer extends DurableObject {}

/** Stores envelopes, files and push subscriptions. Export it from your Worker, and bind it as `ConclaveShard`. */
export class ConclaveShard extends DurableObject {}

/**
 * Serves the `AgentObject`s of your Worker, which then need no address, credential or token. Export it; it needs no binding.
 * **Never pass an outside request to it:** its caller may take any free name.
 */
export class ConclaveEntrypoint extends WorkerEntrypoint {}
