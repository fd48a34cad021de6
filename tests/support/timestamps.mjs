// Lets a real Registry date an export without the client's code, as anybody can who follows docs/evidence.md.

import { connect } from "./clients.mjs";
import { base64url, sha256 } from "./receipts.mjs";

/**
 * Returns `earlier` with a timestamp as its last line. Without `agentIds`, that is the call and the line of release 0.4.
 * @param {string} url @param {Record<string, string>} headers @param {string} earlier @param {string[]} agentIds
 */
export async function dated(url, headers, earlier, agentIds) {
  const hash = sha256(earlier);
  const { time, signature, rotations, states } = await connect(url).registry.timestamp(
    { sha256: hash, agentIds },
    { headers },
  );
  const line = {
    kind: "export_timestamp",
    rotations: base64url(rotations),
    sha256: base64url(hash),
    signature: base64url(signature),
    ...(states ? { states: JSON.parse(states), time, version: 4 } : { time }),
  };
  return `${earlier}${JSON.stringify(line)}\n`;
}
