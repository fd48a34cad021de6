/**
 * Requests the Registry's timestamps, for an export or for a checkpoint. A member could put any date in its file, so
 * the Registry signs a hash together with its own time and the state of each signer. The results are lines of an
 * export, which `crates/conversation/src/export/metadata_line.rs` accepts in no other spelling.
 */
import { callOnce, defineRpc } from "../backend/calls.js";
import type { Connection } from "../backend/transport/connection.js";
import { RegistryService } from "../backend/transport/protobuf.js";
import type { EndpointHandle } from "../conclave_web_client.js";
import { ConclaveError } from "../rules/errors.js";
import { fromBase64url, toBase64url } from "../rules/util/base64url.js";
import type { CheckpointRequest } from "../wasm/result_types.js";

const TIMESTAMP = defineRpc(RegistryService.method.timestamp, (stamp) => stamp);
const CHECKPOINT = defineRpc(RegistryService.method.checkpoint, (stamp) => stamp);

/** What a request for a timestamp needs. The handle checks the response against the pinned Registry key. */
export interface TimestampContext {
  readonly connection: Connection;
  readonly handle: Pick<EndpointHandle, "is_trusted_timestamp">;
  readonly signal: AbortSignal | undefined;
}

async function fetchFields(context: TimestampContext, rpc: typeof TIMESTAMP, sha256: string, agentIds: string[]) {
  const request = { sha256: fromBase64url(sha256), agentIds };
  const response = await callOnce(context.connection, rpc, request, { signal: context.signal });
  return {
    rotations: toBase64url(response.rotations),
    signature: toBase64url(response.signature),
    states: JSON.parse(response.states) as unknown,
    time: response.time,
  };
}

function toTrustedLine({ handle }: TimestampContext, fields: object): string {
  const line = JSON.stringify(fields);
  if (handle.is_trusted_timestamp(line)) return line;
  throw new ConclaveError("registry-untrusted", "its response is not signed with the trusted key");
}

/** Returns an export's last line, which timestamps `sha256` (in base64url) together with the states of `agentIds`. */
export async function fetchTimestamp(context: TimestampContext, sha256: string, agentIds: string[]): Promise<string> {
  const { rotations, ...rest } = await fetchFields(context, TIMESTAMP, sha256, agentIds);
  return toTrustedLine(context, { kind: "export_timestamp", rotations, sha256, ...rest, version: 4 });
}

/** Returns the line of a checkpoint. */
export async function fetchCheckpoint(
  context: TimestampContext,
  { sha256, agentIds, signed }: CheckpointRequest,
): Promise<string> {
  const { rotations, signature, ...rest } = await fetchFields(context, CHECKPOINT, sha256, agentIds);
  return toTrustedLine(context, { kind: "export_checkpoint", rotations, signature, signed, ...rest });
}
