/**
 * An app can list all agents, and an export names the user of each device. Only the Registry, the deployment's directory, knows these, so
 * this asks it. The answers are not verified here: a send looks the name up again, and verifies and pins its key.
 */
import { type GeneralJws, payloadOf } from "../rules/evidence/certified.js";
import { callOnce, rpcOf } from "../backend/calls.js";
import { ConclaveError } from "../rules/errors.js";
import type { Connection } from "../backend/transport/connection.js";
import { RegistryService } from "../backend/transport/protobuf.js";
import { credentialCodeOf } from "../backend/transport/retry.js";
import { explain, unexpectedEnd } from "../backend/transport/status.js";
import { textOf } from "../backend/transport/wire.js";
import type { AgentAddress } from "../rules/types.js";

const LIST = rpcOf(RegistryService.method.list, ({ agentCards, hasMore }) => ({
  cards: agentCards.map(textOf),
  hasMore,
}));
const LOOKUP_USER = rpcOf(RegistryService.method.lookupUser, ({ userId }) => userId ?? "");

/** Returns the unverified id of a device's user; an empty text for any other agent. */
export async function askForUserId(
  connection: Connection,
  agent: string,
  signal: AbortSignal | undefined,
): Promise<string> {
  const by = { case: "agentName", value: agent.slice("agent:".length) } as const;
  return callOnce(connection, LOOKUP_USER, { by }, { signal });
}

export interface AgentPage {
  readonly agents: readonly AgentAddress[];
  /** Where the next page begins; `undefined` on the last page. */
  readonly next: string | undefined;
}

/** `after` is empty for the first page. */
export async function listAgents(
  connection: Connection,
  after: string,
  signal: AbortSignal | undefined,
): Promise<AgentPage> {
  try {
    const page = await callOnce(connection, LIST, after === "" ? {} : { afterAgentId: after }, { signal });
    const cards = page.cards.map(
      (card) => payloadOf(JSON.parse(card) as GeneralJws) as { agentId: string; agentName: string },
    );
    return {
      agents: cards.map(({ agentName }) => `agent:${agentName}` as const),
      next: page.hasMore ? cards.at(-1)?.agentId : undefined,
    };
  } catch (cause) {
    const end = unexpectedEnd(cause);
    const code = credentialCodeOf(end) ?? "network-unavailable";
    throw new ConclaveError(code, `the agents can not be listed: ${explain(end)}`, {
      cause,
      retryable: code !== "unauthenticated",
    });
  }
}
