/**
 * The user-related calls to the Registry, the deployment's directory of names and keys. A user has several devices,
 * each a separate agent, so a conversation with a user starts by looking up the Registry's list of those devices.
 *
 * The lists are not signed, so `users/` checks them against each device's *agent card*: the Registry's signed record of
 * its name and key.
 */
import { toUserId, isUser, looksLikeDevice } from "../rules/addresses.js";
import { callOnce, defineRpc } from "../backend/calls.js";
import type { EngineCaller } from "../owner/local_endpoint.js";
import type { Connection } from "../backend/transport/connection.js";
import { Device_State, RegistryService, type User } from "../backend/transport/protobuf.js";
import { credentialErrorCode } from "../backend/transport/retry.js";
import { formatStatusWithAdvice, statusFromThrown } from "../backend/transport/status.js";
import { enumName, toSafeInteger, decodeUtf8 } from "../backend/transport/wire.js";
import { ConclaveError, hasCode } from "../rules/errors.js";
import type { AgentAddress, UserAddress } from "../rules/types.js";
import type { ListedDevice } from "../rules/users/device_list.js";
import { computePrincipalId } from "../rules/users/principal.js";

function toListedDevices({ devices }: User): ListedDevice[] {
  return devices.map(({ agentName, state, registeredMs, openedMs, retiredMs }) => {
    const name = enumName(Device_State, state);
    return {
      agent: `agent:${agentName}` as const,
      // Treat a state from a later release as idle, so that the device is not shown as active but its posts are not
      // dropped either.
      state: typeof name === "number" || name === "unspecified" ? "idle" : name,
      registeredAt: toSafeInteger(registeredMs),
      ...(openedMs > 0n && { openedAt: toSafeInteger(openedMs) }),
      ...(retiredMs > 0n && { retiredAt: toSafeInteger(retiredMs) }),
    };
  });
}

const LOOKUP_USER = defineRpc(RegistryService.method.lookupUser, (user) => ({
  userId: user.userId,
  listed: toListedDevices(user),
}));

const LOOKUP = defineRpc(RegistryService.method.lookup, ({ agentCard, isSuspended }) => ({
  card: agentCard && decodeUtf8(agentCard),
  isSuspended,
}));

const RETIRE_DEVICE = defineRpc(RegistryService.method.retireDevice, () => undefined);

/**
 * The maximum length of a user's device list. The Registry returns at most 100 retired devices, 100 others, and the
 * device that was queried.
 */
const DEVICES_MAX = 201;

/** The Registry's response to a user lookup. */
export interface UserLookupResponse {
  /**
   * The user's id, or `undefined` if the user has no devices or was erased, or if the queried agent is not a device.
   */
  readonly userId: string | undefined;
  readonly devices: readonly ListedDevice[];
}

const toAgentName = (agent: string): string => agent.slice("agent:".length);
const agentNameSelector = (agent: string) => ({ case: "agentName", value: toAgentName(agent) }) as const;

/** A client for the Registry's calls about users and their devices. Its methods throw {@link ConclaveError}. */
export class UserRegistry {
  readonly #client: EngineCaller;
  /**
   * A connection whose calls carry the login token rather than the agent's signature, so that they work even on a
   * retired device.
   */
  readonly #connection: Connection;
  readonly #own: AgentAddress;

  constructor(client: EngineCaller, connection: Connection, own: AgentAddress) {
    this.#client = client;
    this.#connection = connection;
    this.#own = own;
  }

  /**
   * Returns the principal (the hash of the user's id) from an agent's verified agent card, or an empty string if the
   * agent is not a device.
   */
  async getPrincipal(agent: AgentAddress): Promise<string> {
    const principal = await this.#client.call("principal", [agent]).catch((cause: unknown) => {
      if (!hasCode(cause, "certification-unavailable")) throw cause;
      throw new ConclaveError("registry-untrusted", cause.message, { cause });
    });
    if (principal === undefined) throw new ConclaveError("unknown-agent", `${agent} was not found`);
    return principal;
  }

  /** Returns whether an agent's signed card identifies it as a device of `user`. */
  async isDeviceOf(user: UserAddress, agent: AgentAddress): Promise<boolean> {
    return (await this.getPrincipal(agent)) === (await computePrincipalId(toUserId(user)));
  }

  /** Looks up the devices of a user, given the user's address or that of one of their devices. */
  async lookUp(by: UserAddress | AgentAddress, signal: AbortSignal): Promise<UserLookupResponse> {
    const key = isUser(by) ? ({ case: "userId", value: toUserId(by) } as const) : agentNameSelector(by);
    const { userId, listed } = await callOnce(this.#connection, LOOKUP_USER, { by: key }, { signal }).catch(
      (thrown: unknown) => {
        throw registryError("failed to look up the user", thrown);
      },
    );
    const agents = new Set(listed.map(({ agent }) => agent).filter(looksLikeDevice));
    if (agents.size !== listed.length || listed.length > DEVICES_MAX)
      throw new ConclaveError("registry-untrusted", "the Registry returned an invalid device list");
    // The endpoint learns that it is retired only when a call is rejected, and an idle endpoint makes no calls, so
    // trigger one.
    if (listed.some(({ agent, state }) => agent === this.#own && state === "retired"))
      // Expected: the deployment rejects this call, which is how the endpoint learns that its device is retired.
      await this.#client.call("userId", [this.#own]).catch(() => undefined);
    return { userId, devices: listed };
  }

  /**
   * Queries the Registry, and returns whether it still lists this endpoint's own agent card under its name. The card
   * can disappear when the backend is restored from a backup, or when the name is suspended.
   */
  async hasOwnCard(signal: AbortSignal): Promise<boolean> {
    const { card } = await this.#lookUpAgent(this.#own, signal);
    return card === (await this.#client.call("card", []));
  }

  /** Queries the Registry, and returns whether an agent that is not a device is suspended. */
  async isSuspended(agent: AgentAddress, signal: AbortSignal): Promise<boolean> {
    return (await this.#lookUpAgent(agent, signal)).isSuspended;
  }

  #lookUpAgent(agent: AgentAddress, signal: AbortSignal): Promise<{ card: string | undefined; isSuspended: boolean }> {
    return callOnce(this.#connection, LOOKUP, { by: agentNameSelector(agent) }, { signal }).catch((thrown: unknown) => {
      throw registryError(`failed to look up ${agent}`, thrown);
    });
  }

  /** Retires one of the devices of this endpoint's user. Rejects with the signal's reason if aborted. */
  async retire(agent: AgentAddress, signal: AbortSignal | undefined): Promise<void> {
    await callOnce(this.#connection, RETIRE_DEVICE, { agentName: toAgentName(agent) }, { signal }).catch(
      (thrown: unknown) => {
        signal?.throwIfAborted();
        const { code, isFromServer } = statusFromThrown(thrown);
        if (isFromServer && code === "not-found")
          throw new ConclaveError("not-found", `${agent} is not one of this user's devices`);
        throw registryError("failed to retire the device", thrown);
      },
    );
  }
}

function registryError(what: string, cause: unknown): ConclaveError {
  const end = statusFromThrown(cause);
  const code = credentialErrorCode(end) ?? "network-unavailable";
  return new ConclaveError(code, `${what}: ${formatStatusWithAdvice(end)}`, {
    cause,
    retryable: code !== "unauthenticated",
  });
}
