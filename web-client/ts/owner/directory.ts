/**
 * Queries the Registry, the deployment's directory, for the list of all agents (for apps) and for the user of a device
 * (for exports). The responses are not verified here, because sending a post looks the name up again and verifies and
 * pins its key.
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

/** Returns the unverified id of a device's user, or an empty string if `agent` is not a device. */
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
  /** The cursor for the next page, or `undefined` on the last page. */
  readonly next: string | undefined;
}

/**
 * Returns one page of the Registry's agents. Pass an empty `after` for the first page, and the previous page's `next`
 * after that.
 */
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
    throw new ConclaveError(code, `failed to list the agents: ${explain(end)}`, {
      cause,
      retryable: code !== "unauthenticated",
    });
  }
}
