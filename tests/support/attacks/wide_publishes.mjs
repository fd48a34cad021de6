// Publishes to 1,000 topics at a time on four connections, to keep every shard busy.

/** @import { Attacker } from "../flood.mjs" */
import * as envelopes from "../envelopes.mjs";
import { PUBLISH, encodeBody, flood, randomVariant } from "../flood.mjs";

/** @param {Attacker} target */
export function attack(target) {
  const messages = Array.from({ length: 1_000 }, () => envelopes.groupMessage(envelopes.groupId(), "x".repeat(16)));
  const body = () => encodeBody("PublishRequest", { envelopes: messages.map((message) => randomVariant(message)) });
  return flood(target, { connections: 4, path: PUBLISH, body });
}
