/**
 * Creates the lines of an exported file that no member signs: the header, the checkpoints and the Registry's timestamp.
 * The Rust side, which accepts no other spelling, is `crates/conversation/src/export/metadata_line.rs`.
 */
import { HEADER_VERSIONS, type Members } from "../../rules/evidence/history_lines.js";
import type { Address, Ed25519Jwk } from "../../rules/types.js";
import { abortable } from "../../rules/util/abort.js";
import { toBase64url } from "../../rules/util/base64url.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";

const TIMESTAMP_WAIT_MS = 10_000;
/** How long an export waits for missing checkpoints. Its own timestamp dates the posts that still lack one. */
const CHECKPOINT_WAIT_MS = 3_000;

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

/**
 * Returns the lines of the checkpoints for the posts from the position `from` up to but excluding `end`. If the file
 * will be `timestamped`, first requests any that are missing. The address must be canonical.
 */
export async function checkpointLines(
  client: EndpointClient,
  address: Address,
  { from, end, timestamped }: { readonly from: number; readonly end: number; readonly timestamped: boolean },
  signal: AbortSignal | undefined,
): Promise<Blob> {
  if (timestamped) {
    const catchingUp = client.call("checkpoint", [address, end], AbortSignal.timeout(CHECKPOINT_WAIT_MS));
    await abortable(catchingUp.catch(client.log.failureHandler("obtaining a checkpoint")), signal);
  }
  const pages: Blob[] = [];
  for (let position = from; position < end; ) {
    const { lines, next } = await client.call("checkpointLines", [address, position, end], signal);
    pages.push(new Blob(lines.map((line) => `${line}\n`)));
    position = next;
  }
  return new Blob(pages);
}

/** Requests the timestamp line, in which the Registry signs the file's hash, the time and each member's state. */
export async function fetchTimestampLine(client: EndpointClient, file: Blob, members: Members): Promise<string> {
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", await file.arrayBuffer()));
  return client.call("timestamp", [toBase64url(hash), [...members.keys()]], AbortSignal.timeout(TIMESTAMP_WAIT_MS));
}
