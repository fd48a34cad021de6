/**
 * An exporter could give its file any date, so the Registry signs the file's hash with its own time. This asks for that signature.
 * `../history/ending.ts` puts it into the file.
 */
import { callOnce } from "../backend/calls.js";
import type { Connection } from "../transport/connection.js";
import { fromBase64url, toBase64url } from "../../rules/util/base64url.js";

const TIMESTAMP = {
  path: "/conclave.registry.v1.RegistryService/Timestamp",
  request: { fields: { sha256: [1, "bytes"] } },
  response: { fields: { time: [1, "string"], signature: [2, "bytes"], rotations: [3, "bytes"] } },
} as const;

/** Asks the Registry for the timestamp of a hash in base64url. Returns the export's last line, if `isTrusted` accepts it. */
export async function fetchTimestamp(
  connection: Connection,
  sha256: string,
  isTrusted: (line: string) => boolean,
  signal: AbortSignal | undefined,
): Promise<string> {
  const answer = await callOnce(connection, TIMESTAMP, { sha256: fromBase64url(sha256) }, { signal });
  const { time, signature, rotations } = answer as { time: string; signature: Uint8Array; rotations: Uint8Array };
  const line = JSON.stringify({
    kind: "export_timestamp",
    rotations: toBase64url(rotations),
    sha256,
    signature: toBase64url(signature),
    time,
  });
  if (!isTrusted(line)) throw new Error("its answer is not signed with the trusted key");
  return line;
}
