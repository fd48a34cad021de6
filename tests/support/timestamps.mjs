// Timestamps an export with a real Registry but without the client library, as anyone can by following
// docs/evidence.md.

import crypto from "node:crypto";
import { connect } from "./clients.mjs";

/** @param {Uint8Array} bytes */
const base64url = (bytes) => Buffer.from(bytes).toString("base64url");

/**
 * Returns the export `earlier` with a timestamp line appended. The timestamp includes the Registry's state for each of
 * `agentIds`.
 * @param {string} url @param {Record<string, string>} headers @param {string} earlier @param {string[]} agentIds
 */
export async function appendTimestamp(url, headers, earlier, agentIds) {
  const hash = crypto.hash("sha256", earlier, "buffer");
  const { time, signature, rotations, states } = await connect(url).registry.timestamp(
    { sha256: hash, agentIds },
    { headers },
  );
  const line = {
    kind: "export_timestamp",
    rotations: base64url(rotations),
    sha256: base64url(hash),
    signature: base64url(signature),
    states: JSON.parse(states),
    time,
    version: 4,
  };
  return `${earlier}${JSON.stringify(line)}\n`;
}
