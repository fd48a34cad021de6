// Tries to exhaust memory by keeping the largest allowed publishes and queries in flight, along with uploads that never
// finish and responses that are never read.

/** @import { Attacker } from "../flood.mjs" */
import { setMaxListeners } from "node:events";
import * as envelopes from "../envelopes.mjs";
import { PUBLISH, QUERY, startRequest, encodeBody, call, flood, randomVariant } from "../flood.mjs";

const AT_ONCE = 16;

/** @param {Attacker} options */
export async function attack({ counts = {}, ...rest }) {
  const target = { counts, cut: rest.signal, ...rest };
  setMaxListeners(0, target.cut);
  const large = envelopes.groupMessageOfSize(1_040_000);
  const groups = Array.from({ length: 4 }, envelopes.groupId);
  const publish = encodeBody("PublishRequest", { envelopes: groups.map((group) => randomVariant(large, group)) });
  const query = encodeBody("QueryRequest", {
    queries: groups.map((group) => ({ topic: envelopes.groupTopic(group) })),
  });
  await call(target, PUBLISH, publish);
  const floods = [
    flood(target, { connections: AT_ONCE, path: QUERY, body: () => query }),
    flood(target, { connections: 4, path: PUBLISH, body: () => publish }),
  ];
  for (let number = 0; number < AT_ONCE; number += 1) {
    // An unfinished upload gets a response only if it is rejected or evicted. Count those responses too, because the
    // floods may never hit the memory limit once the uploads have been evicted.
    startRequest(target, PUBLISH, publish.length)
      .on("response", ({ headers }) => {
        if (String(headers["grpc-message"]).includes("memory")) counts.memory = (counts.memory ?? 0) + 1;
      })
      .write(publish.subarray(0, -1));
    startRequest(target, QUERY, query.length)
      .on("response", () => {})
      .end(query);
  }
  await Promise.all(floods);
  return counts;
}
