/**
 * Determines which user is logged in, for an endpoint that is opened without a name (decision 0065). Several users can
 * share one browser, and each needs a separate store.
 */
import { callOnce, defineRpc, type Rpc } from "../backend/calls.js";
import { ConclaveError, hasCode, invalidOptionsError } from "../rules/errors.js";
import type { Connection } from "../backend/transport/connection.js";
import { meansNoLogin } from "../backend/transport/credential.js";
import { statusFromThrown } from "../backend/transport/status.js";
import { RegistryService } from "../backend/transport/protobuf.js";
import type { UserAddress } from "../rules/types.js";
import { toOpenError } from "./deployment.js";
import { computePrincipalId } from "../rules/users/principal.js";
import { parseUserId } from "../rules/addresses.js";

const GET_CALLER = defineRpc(RegistryService.method.getCaller, (caller) => caller);

/** The logged-in user. Each of the user's browsers has its own agent, called a *device*. */
export interface Login {
  readonly user: UserAddress;
  /**
   * A hash of the user's id, used instead of the agent's name in the store's name and in messages between tabs. It can
   * never collide with an agent's name.
   */
  readonly principalId: string;
}

/**
 * Validates a `user:` address and returns its `Login`.
 *
 * @throws {@link ConclaveError} `invalid-options`
 */
export async function parseLogin(user: unknown): Promise<Login> {
  const userId = parseUserId(user);
  if (userId === undefined) throw invalidOptionsError("`user` must be `user:ID`, with an id of 1 to 256 bytes");
  return { user: `user:${userId}`, principalId: await computePrincipalId(userId) };
}

/** Returns whether an error from {@link fetchLogin} is an answer that the user is not logged in. */
export const isNoLogin = (thrown: unknown): boolean => hasCode(thrown, "unauthenticated", "no-user");

/**
 * Makes a call that needs a login and takes no arguments. If nobody is logged in, it fails with an error that
 * {@link isNoLogin} recognises.
 */
export function callAsUser<Response>(
  connection: Connection,
  rpc: Rpc<Record<string, never>, Response>,
  signal?: AbortSignal,
): Promise<Response> {
  connection.treatCredentialAsLogin();
  return callOnce(connection, rpc, {}, { signal }).catch((thrown: unknown) => {
    signal?.throwIfAborted();
    const error = toOpenError(connection, thrown);
    if (!meansNoLogin(statusFromThrown(thrown))) throw error;
    throw new ConclaveError("unauthenticated", error.message, { cause: thrown, retryable: error.retryable });
  });
}

/**
 * Asks the deployment which user is logged in.
 *
 * @throws {@link ConclaveError} `unauthenticated` or `no-user` if nobody is, or someone other than `expected`. Any
 *   other error, or the signal's reason, means that there was no answer.
 */
export async function fetchLogin(connection: Connection, expected?: UserAddress, signal?: AbortSignal): Promise<Login> {
  const { userId, hasUsers } = await callAsUser(connection, GET_CALLER, signal);
  if (userId === undefined) {
    const reason = hasUsers ? "the caller is not logged in as a user" : "this deployment has no users";
    throw new ConclaveError("no-user", `no \`name\` was given, and ${reason}`);
  }
  const login = await parseLogin(`user:${userId}`);
  if (expected === undefined || login.user === expected) return login;
  throw new ConclaveError("unauthenticated", "`user` does not match the logged-in user");
}
