/** Lists the Registry's agents. The cards are not verified here: a send looks the name up, and verifies and pins its card. */
import { payloadOf } from "../api/certified.js";
import { callOnce } from "../backend/calls.js";
import { SendError } from "../errors.js";
import { credentialCodeOf } from "../transport/retry.js";
import { explain, unexpectedEnd } from "../transport/status.js";
const LIST = {
  path: "/conclave.registry.v1.RegistryService/List",
  request: { fields: { after: [1, "string", "optional"] } },
  response: { fields: { cards: [1, "string", "repeated"], hasMore: [2, "bool"] } },
};
const LOOKUP_USER = {
  path: "/conclave.registry.v1.RegistryService/LookupUser",
  request: { fields: { agentName: [3, "string"] } },
  response: { fields: { userId: [1, "string"] } },
};
/** Returns the unverified id of a device's user; an empty text for any other agent. */
export async function askForUserId(connection, agent, signal) {
  const answer = await callOnce(connection, LOOKUP_USER, { agentName: agent.slice("agent:".length) }, { signal });
  return answer.userId;
}
/** `after` is empty for the first page. */
export async function listAgents(connection, after, signal) {
  try {
    const page = await callOnce(connection, LIST, after === "" ? {} : { after }, { signal });
    const cards = page.cards.map((card) => payloadOf(JSON.parse(card)));
    return {
      agents: cards.map(({ agentName }) => `agent:${agentName}`),
      next: page.hasMore ? cards.at(-1)?.agentId : undefined,
    };
  } catch (cause) {
    const end = unexpectedEnd(cause);
    const code = credentialCodeOf(end) ?? "network-unavailable";
    throw new SendError(code, `the agents can not be listed: ${explain(end)}`, {
      cause,
      retryable: code !== "unauthenticated",
    });
  }
}
