/**
 * Creates the first and last lines of an exported file: the header and the Registry's timestamp. The Rust side, which
 * accepts no other spelling, is `crates/conversation/src/export/metadata_line.rs`.
 */
import { HEADER_VERSIONS, type Members } from "../../rules/evidence/history_lines.js";
import type { Ed25519Jwk } from "../../rules/types.js";
import { toBase64url } from "../../rules/util/base64url.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";

const TIMESTAMP_WAIT_MS = 10_000;

/** Returns the header line, which names the Registry's key and the users whose devices are members. */
export function headerLine(
  extent: keyof typeof HEADER_VERSIONS,
  { x: registryKey, rotations = "" }: Ed25519Jwk,
  userIds: Iterable<string>,
  timestamped: boolean,
): string {
  const users = [...new Set(userIds)];
  return JSON.stringify({
    kind: "export_header",
    registryKey,
    rotations,
    timestamped,
    ...(users.length > 0 && { users }),
    version: HEADER_VERSIONS[extent],
  });
}

/** Requests the timestamp line, in which the Registry signs the file's hash, the time and each member's state. */
export async function fetchTimestampLine(client: EndpointClient, file: Blob, members: Members): Promise<string> {
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", await file.arrayBuffer()));
  return client.call("timestamp", [toBase64url(hash), [...members.keys()]], AbortSignal.timeout(TIMESTAMP_WAIT_MS));
}
