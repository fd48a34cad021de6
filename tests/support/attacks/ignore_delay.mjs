// Publishes continuously, ignoring the retry delays that the server returns.

/** @import { Attacker } from "../flood.mjs" */
import { groupId, groupMessage } from "../envelopes.mjs";
import { PUBLISH, encodeBody, repeatCall } from "../flood.mjs";

export const title = "publish continuously and ignore the retry delay";

/** @param {Attacker} target */
export function attack(target) {
  // Duplicates store nothing, so only the rate limit stops them.
  const envelopes = Array(1_000).fill(groupMessage(groupId(), "again"));
  return repeatCall(target, PUBLISH, encodeBody("PublishRequest", { envelopes }));
}
