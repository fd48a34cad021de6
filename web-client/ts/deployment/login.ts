/**
 * Determines which user is logged in, for an endpoint that is opened without a name (decision 0065). Several users can
 * share one browser, and each needs a separate store.
 */
import { callOnce, defineRpc } from "../backend/calls.js";
import { ConclaveError, invalidOptionsError } from "../rules/errors.js";
import { withDeadline } from "../time/timer.js";
import type { Connection } from "../backend/transport/connection.js";
import { RegistryService } from "../backend/transport/protobuf.js";
import type { UserAddress } from "../rules/types.js";
import { OFFLINE_AFTER_MS, toOpenError } from "./deployment.js";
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

/**
 * Asks the deployment which user is logged in. If the deployment does not respond, falls back to `user` if the app has
 * supplied it. The browser's previous user is not a safe fallback, because that user may have left.
 *
 * @throws {@link ConclaveError}, or the signal's reason.
 */
export async function findLogin(connection: Connection, user: unknown, signal?: AbortSignal): Promise<Login> {
  connection.treatCredentialAsLogin();
  if (user === undefined) return fetchLogin(connection, signal);
  const expected = await parseLogin(user);
  const asking = withDeadline({ ms: OFFLINE_AFTER_MS }, signal, (deadline) => fetchLogin(connection, deadline));
  const found = await asking.catch((thrown: unknown) => {
    signal?.throwIfAborted();
    if (thrown instanceof ConclaveError && (thrown.code === "unauthenticated" || thrown.code === "no-user"))
      throw thrown;
    return expected;
  });
  if (found.user !== expected.user)
    throw new ConclaveError("unauthenticated", "`user` does not match the logged-in user");
  return expected;
}

async function fetchLogin(connection: Connection, signal: AbortSignal | undefined): Promise<Login> {
  const { userId, hasUsers } = await callOnce(connection, GET_CALLER, {}, { signal }).catch((thrown: unknown) => {
    signal?.throwIfAborted();
    throw toOpenError(connection, thrown);
  });
  if (userId !== undefined) return parseLogin(`user:${userId}`);
  const reason = hasUsers ? "the caller is not logged in as a user" : "this deployment has no users";
  throw new ConclaveError("no-user", `no \`name\` was given, and ${reason}`);
}
