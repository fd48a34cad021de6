// Publishes without a pause, and ignores every delay that it is told.

import { groupId, groupMessage } from "../envelopes.mjs";
import { repeatCall } from "../repeat.mjs";
import { encode } from "../wire.mjs";

export const title = "publish without a pause and ignore the delay";

export function attack(options) {
  // Duplicates store nothing, so only the rate limit stops them.
  const envelopes = Array(1_000).fill(groupMessage(groupId(), "again"));
  return repeatCall(
    options,
    "/xmtp.backend.v1.PublishService/Publish",
    encode("xmtp.backend.v1.PublishRequest", { envelopes }),
  );
}
