/** Implements `Endpoint.forget`, which deletes a direct conversation and all that the client keeps about it. */
import { checkAgentAddress } from "../rules/addresses.js";
import { conversationValueKeys } from "../rules/conversation_keys.js";
import type { AgentAddress } from "../rules/types.js";
import { highWaterMarkKey } from "../users/author_checker.js";
import type { EndpointInternals } from "./internals.js";
import { createValues } from "../store/key_value_store.js";

/**
 * @internal With `bars`, also deletes any block, and bars future posts with the agent even if no conversation has
 *   started yet. That requires the agent card, so it may query the Registry.
 */
export async function forget({ client }: EndpointInternals, agent: AgentAddress, { bars = false } = {}): Promise<void> {
  checkAgentAddress(agent);
  const values = createValues(client);
  const keys = [...conversationValueKeys(agent), await highWaterMarkKey(agent, agent)];
  const deleteValues = () => Promise.all(keys.map((key) => values.delete(key)));
  // The engine resumes an interrupted deletion, but nothing would resume this one, so it comes first.
  await deleteValues();
  await client.call("forget", [agent, bars]);
  await client.call("forgetRemains", [agent]);
  // An open view may have written again in the meantime.
  await deleteValues();
}
