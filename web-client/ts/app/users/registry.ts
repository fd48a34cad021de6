/** The Registry's calls about users. Their answers are not signed, so `directory.ts` compares them with the devices' cards. */
import { idOf, isUser, looksLikeDevice } from "../../rules/users/principal.js";
import { callOnce, type Connection, credentialCodeOf, explain, type Rpc, unexpectedEnd } from "../../endpoint/index.js";
import { ConclaveError } from "../../rules/errors.js";
import type { AgentAddress, UserAddress } from "../../rules/types.js";
import type { Listed } from "../../rules/users/device_list.js";

const DEVICE = {
  fields: {
    name: [1, "string"],
    state: [3, { names: [undefined, "active", "idle", "retired"] }],
    registeredMs: [4, "safe"],
    openedMs: [5, "safe"],
    retiredMs: [6, "safe"],
  },
} as const;

const LOOKUP_USER: Rpc = {
  path: "/conclave.registry.v1.RegistryService/LookupUser",
  request: { fields: { userId: [1, "string", "optional"], agentName: [3, "string", "optional"] } },
  response: { fields: { userId: [1, "string", "optional"], devices: [2, DEVICE, "repeated"] } },
};

const RETIRE_DEVICE: Rpc = {
  path: "/conclave.registry.v1.RegistryService/RetireDevice",
  request: { fields: { agentName: [1, "string"] } },
  response: { fields: {} },
};

/** The Registry lists at most 100 devices that are retired, 100 that are not, and the one that was asked for. */
const DEVICES_MAX = 201;

/** `User` in `registry.proto`. */
interface WireUser {
  readonly userId?: string;
  readonly devices: readonly {
    readonly name: string;
    readonly state: Listed["state"] | number;
    readonly registeredMs: number;
    readonly openedMs: number;
    readonly retiredMs: number;
  }[];
}

/** What the Registry says about a user. */
export interface Answer {
  /** `undefined` if the user has no device, or the agent is none. */
  readonly userId: string | undefined;
  readonly devices: readonly Listed[];
}

const nameOf = (agent: string): string => agent.slice("agent:".length);

/**
 * Asks for the devices of a user, or of the user of an agent.
 *
 * @throws {@link ConclaveError}
 */
export async function lookUpUser(
  connection: Connection,
  by: UserAddress | AgentAddress,
  signal: AbortSignal,
): Promise<Answer> {
  const request = isUser(by) ? { userId: idOf(by) } : { agentName: nameOf(by) };
  const { userId, devices } = (await callOnce(connection, LOOKUP_USER, request, { signal }).catch((thrown: unknown) => {
    throw failureOf("the user cannot be looked up", thrown);
  })) as WireUser;
  const listed = devices.map(({ name, state, registeredMs, openedMs, retiredMs }) => ({
    agent: `agent:${name}` as const,
    // A state of a later release must not make a device a receiver.
    state: typeof state === "string" ? state : "idle",
    registeredAt: registeredMs,
    ...(openedMs > 0 && { openedAt: openedMs }),
    ...(retiredMs > 0 && { retiredAt: retiredMs }),
  }));
  const agents = new Set(listed.map(({ agent }) => agent).filter(looksLikeDevice));
  if (agents.size !== listed.length || listed.length > DEVICES_MAX)
    throw new ConclaveError("registry-untrusted", "the Registry's answer is no list of devices");
  return { userId, devices: listed };
}

/** @throws {@link ConclaveError}, or the signal's reason. */
export async function retire(
  connection: Connection,
  agent: AgentAddress,
  signal: AbortSignal | undefined,
): Promise<void> {
  await callOnce(connection, RETIRE_DEVICE, { agentName: nameOf(agent) }, { signal }).catch((thrown: unknown) => {
    signal?.throwIfAborted();
    const { code, isFromServer } = unexpectedEnd(thrown);
    if (isFromServer && code === "not-found")
      throw new ConclaveError("not-found", `${agent} is no device of this user`);
    throw failureOf("the device cannot be retired", thrown);
  });
}

function failureOf(what: string, cause: unknown): ConclaveError {
  const end = unexpectedEnd(cause);
  const code = credentialCodeOf(end) ?? "network-unavailable";
  return new ConclaveError(code, `${what}: ${explain(end)}`, { cause, retryable: code !== "unauthenticated" });
}
