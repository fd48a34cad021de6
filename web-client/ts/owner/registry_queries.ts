/**
 * Queries the Registry, the deployment's directory, for the list of all agents (for apps) and for the user of a device
 * (for exports). The responses are not verified here, because sending a post looks the name up again and verifies and
 * pins its key.
 */
import { type GeneralJws, parseJwsPayload } from "../rules/evidence/history_lines.js";
import { callOnce, defineRpc } from "../backend/calls.js";
import { ConclaveError } from "../rules/errors.js";
import type { Connection } from "../backend/transport/connection.js";
import { RegistryService } from "../backend/transport/protobuf.js";
import { credentialErrorCode } from "../backend/transport/retry.js";
import { formatStatusWithAdvice, statusFromThrown } from "../backend/transport/status.js";
import { decodeUtf8 } from "../backend/transport/wire.js";
import type { AgentAddress } from "../rules/types.js";

const LIST = defineRpc(RegistryService.method.list, ({ agentCards, hasMore }) => ({
  cards: agentCards.map(decodeUtf8),
  hasMore,
}));
const LOOKUP_USER = defineRpc(RegistryService.method.lookupUser, ({ userId }) => userId ?? "");

/** Returns the unverified id of a device's user, or an empty string if `agent` is not a device. */
export async function fetchUserId(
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
      (card) => parseJwsPayload(JSON.parse(card) as GeneralJws) as { agentId: string; agentName: string },
    );
    return {
      agents: cards.map(({ agentName }) => `agent:${agentName}` as const),
      next: page.hasMore ? cards.at(-1)?.agentId : undefined,
    };
  } catch (cause) {
    const end = statusFromThrown(cause);
    const code = credentialErrorCode(end) ?? "network-unavailable";
    throw new ConclaveError(code, `failed to list the agents: ${formatStatusWithAdvice(end)}`, {
      cause,
      retryable: code !== "unauthenticated",
    });
  }
}
