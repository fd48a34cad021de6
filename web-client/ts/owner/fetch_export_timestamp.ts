/**
 * Requests the Registry's timestamp for an export. An exporter could put any date in its file, so the Registry signs
 * the file's hash together with the Registry's own time and the state of each signer.
 * `endpoint/history/export_metadata_lines.ts` computes that hash.
 */
import { callOnce, defineRpc } from "../backend/calls.js";
import type { Connection } from "../backend/transport/connection.js";
import { RegistryService } from "../backend/transport/protobuf.js";
import { fromBase64url, toBase64url } from "../rules/util/base64url.js";

const TIMESTAMP = defineRpc(RegistryService.method.timestamp, (stamp) => stamp);

/**
 * Asks the Registry to timestamp the hash `sha256` (in base64url) together with the states of `agentIds`. Returns the
 * export's last line, or throws if `isTrusted` rejects it.
 */
export async function fetchTimestamp(
  connection: Connection,
  sha256: string,
  agentIds: string[],
  isTrusted: (line: string) => boolean,
  signal: AbortSignal | undefined,
): Promise<string> {
  const request = { sha256: fromBase64url(sha256), agentIds };
  const { time, signature, rotations, states } = await callOnce(connection, TIMESTAMP, request, { signal });
  const line = JSON.stringify({
    kind: "export_timestamp",
    rotations: toBase64url(rotations),
    sha256,
    signature: toBase64url(signature),
    states: JSON.parse(states) as unknown,
    time,
    version: 4,
  });
  if (!isTrusted(line)) throw new Error("its response is not signed with the trusted key");
  return line;
}
