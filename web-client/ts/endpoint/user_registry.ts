/**
 * A user has several devices, each an agent of its own, and a conversation with the user must find one. The Registry, the deployment's directory of
 * names and keys, lists them. These are its calls about users.
 *
 * The lists are not signed, so `users/` compares them with each device's *card*: the Registry's signed record of its name and key.
 */
import { idOf, isUser, looksLikeDevice } from "../rules/addresses.js";
import { callOnce, rpcOf } from "../backend/calls.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";
import type { Connection } from "../backend/transport/connection.js";
import { Device_State, RegistryService, type User } from "../backend/transport/protobuf.js";
import { credentialCodeOf } from "../backend/transport/retry.js";
import { explain, unexpectedEnd } from "../backend/transport/status.js";
import { nameOf, safeNumber, textOf } from "../backend/transport/wire.js";
import { ConclaveError, hasCode } from "../rules/errors.js";
import type { AgentAddress, UserAddress } from "../rules/types.js";
import type { ListedDevice } from "../rules/users/device_list.js";

function devicesIn({ devices }: User): ListedDevice[] {
  return devices.map(({ agentName, state, registeredMs, openedMs, retiredMs }) => {
    const name = nameOf(Device_State, state);
    return {
      agent: `agent:${agentName}` as const,
      // A state of a later release is neither shown as active, nor a reason to drop posts.
      state: typeof name === "number" || name === "unspecified" ? "idle" : name,
      registeredAt: safeNumber(registeredMs),
      ...(openedMs > 0n && { openedAt: safeNumber(openedMs) }),
      ...(retiredMs > 0n && { retiredAt: safeNumber(retiredMs) }),
    };
  });
}

const LOOKUP_USER = rpcOf(RegistryService.method.lookupUser, (user) => ({
  userId: user.userId,
  listed: devicesIn(user),
}));

const LOOKUP = rpcOf(RegistryService.method.lookup, ({ agentCard }) => agentCard && textOf(agentCard));

const RETIRE_DEVICE = rpcOf(RegistryService.method.retireDevice, () => undefined);

/** The Registry lists at most 100 devices that are retired, 100 that are not, and the one that was asked for. */
const DEVICES_MAX = 201;

/** What the Registry says about a user. */
export interface UserAnswer {
  /** `undefined` if the user has no device or was erased, or the agent is none. */
  readonly userId: string | undefined;
  readonly devices: readonly ListedDevice[];
}

const agentNameOf = (agent: string): string => agent.slice("agent:".length);
const byName = (agent: string) => ({ case: "agentName", value: agentNameOf(agent) }) as const;

/** Its methods throw {@link ConclaveError}. */
export class UserRegistry {
  /** Whether the endpoint was opened with `newDevices: "ask"`. */
  readonly asksAboutNewDevices: boolean;
  readonly #client: EndpointClient;
  /** This tab's connection. Its calls have the login's token and no signature of the agent, so they also work for a retired device. */
  readonly #connection: Connection;
  readonly #own: AgentAddress;

  constructor(client: EndpointClient, connection: Connection, own: AgentAddress, asksAboutNewDevices: boolean) {
    this.asksAboutNewDevices = asksAboutNewDevices;
    this.#client = client;
    this.#connection = connection;
    this.#own = own;
  }

  /** The principal in an agent's verified card, which is the hash of its user's id; empty if the agent is no device. */
  async principalOf(agent: AgentAddress): Promise<string> {
    const principal = await this.#client.call("principal", [agent]).catch((cause: unknown) => {
      if (!hasCode(cause, "certification-unavailable")) throw cause;
      throw new ConclaveError("registry-untrusted", cause.message, { cause });
    });
    if (principal === undefined) throw new ConclaveError("unknown-agent", `there is no ${agent}`);
    return principal;
  }

  /** Asks for the devices of a user, or of the user of an agent. */
  async lookUp(by: UserAddress | AgentAddress, signal: AbortSignal): Promise<UserAnswer> {
    const key = isUser(by) ? ({ case: "userId", value: idOf(by) } as const) : byName(by);
    const { userId, listed } = await callOnce(this.#connection, LOOKUP_USER, { by: key }, { signal }).catch(
      (thrown: unknown) => {
        throw failureOf("the user cannot be looked up", thrown);
      },
    );
    const agents = new Set(listed.map(({ agent }) => agent).filter(looksLikeDevice));
    if (agents.size !== listed.length || listed.length > DEVICES_MAX)
      throw new ConclaveError("registry-untrusted", "the Registry's answer is no list of devices");
    // The endpoint learns that it is retired from a refused call, and an idle one makes none.
    if (listed.some(({ agent, state }) => agent === this.#own && state === "retired"))
      // Expected: that refusal.
      await this.#client.call("userId", [this.#own]).catch(() => undefined);
    return { userId, devices: listed };
  }

  /** Asks now whether the Registry has this endpoint's own card under its name. A restore can take it away, and so does a suspension of the name. */
  async hasOwnCard(signal: AbortSignal): Promise<boolean> {
    const listed = await callOnce(this.#connection, LOOKUP, { by: byName(this.#own) }, { signal }).catch(
      (thrown: unknown) => {
        throw failureOf(`${this.#own} cannot be looked up`, thrown);
      },
    );
    return listed === (await this.#client.call("card", []));
  }

  /** Ends a device of this endpoint's user. It can also throw the signal's reason. */
  async retire(agent: AgentAddress, signal: AbortSignal | undefined): Promise<void> {
    await callOnce(this.#connection, RETIRE_DEVICE, { agentName: agentNameOf(agent) }, { signal }).catch(
      (thrown: unknown) => {
        signal?.throwIfAborted();
        const { code, isFromServer } = unexpectedEnd(thrown);
        if (isFromServer && code === "not-found")
          throw new ConclaveError("not-found", `${agent} is no device of this user`);
        throw failureOf("the device cannot be retired", thrown);
      },
    );
  }
}

function failureOf(what: string, cause: unknown): ConclaveError {
  const end = unexpectedEnd(cause);
  const code = credentialCodeOf(end) ?? "network-unavailable";
  return new ConclaveError(code, `${what}: ${explain(end)}`, { cause, retryable: code !== "unauthenticated" });
}
