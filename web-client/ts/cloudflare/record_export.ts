/** Creates the export for a conversation's next record, and everything that is derived from it. */
import wasm from "../conclave_web_client_bg.wasm";
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { checkExport } from "../evidence/check_export.js";
import { fileWarnings, postObjections } from "../evidence/reliance.js";
import { readContext } from "../rules/content/read.js";
import { ConclaveError, unavailableError } from "../rules/errors.js";
import type { Address, HistoryEntry } from "../rules/types.js";
import { describeError } from "../rules/util/foreign_error.js";
import type { ConversationRecord } from "./record_types.js";
import { findNewPosts } from "./rules/new_posts.js";
import { isVolumeFull, openVolume, recordName, type RecordProgress } from "./rules/records.js";

/** One conversation, for the duration of one attempt. */
export interface RecordSource {
  readonly endpoint: Endpoint;
  readonly address: Address;
  readonly signal: AbortSignal;
}

/** An export, and the position of its first post in the conversation. */
export interface VolumeFile {
  readonly file: Blob;
  readonly from: number;
}

export type RecordWithoutFiles = Omit<ConversationRecord, "files" | "missingFiles">;

/** An export has a post's content once, and about six times as many bytes of signatures as a history entry has. */
const estimateBytes = ({ content, ...signed }: HistoryEntry): number =>
  new TextEncoder().encode(JSON.stringify(content)).length + 6 * JSON.stringify(signed).length;

export async function readPost({ endpoint, address, signal }: RecordSource, position: number) {
  return (await endpoint.history(address, { after: position, limit: 1, signal })).entries[0];
}

/**
 * Waits until the conversation's first `posts` posts have checkpoints. A record must not show a post as clean before
 * then, because a retirement would put a warning on that post in the record that replaces it.
 */
async function awaitCheckpoints({ endpoint, address, signal }: RecordSource, posts: number): Promise<void> {
  await internalsOf(endpoint)
    .client.call("checkpoint", [address, posts], signal)
    .catch((cause: unknown) => {
      signal.throwIfAborted();
      throw unavailableError(`the Registry did not provide a checkpoint (${describeError(cause)})`, cause);
    });
}

/**
 * Exports the current volume, with as many of the conversation's `total` posts as fit into it.
 *
 * @throws `unavailable` if the Registry provides no checkpoint or timestamp.
 */
export async function exportVolume(source: RecordSource, progress: RecordProgress, total: number): Promise<VolumeFile> {
  const { endpoint, address, signal } = source;
  let volume = openVolume(progress, total);
  if (volume.end < total) {
    for await (const entry of endpoint.history(address, { after: volume.end, signal })) {
      volume = { ...volume, end: entry.position + 1, bytes: volume.bytes + estimateBytes(entry) };
      if (isVolumeFull(volume)) break;
    }
  }
  const { from, end } = volume;
  await awaitCheckpoints(source, end);
  if (from > 0 || end < total)
    return { from, file: (await endpoint.excerpt(address, { from, to: end - 1, signal })).file };
  const file = await endpoint.export(address, { signal });
  if (file.timestamp === undefined) throw unavailableError(file.missing.join(" "));
  return { from, file };
}

/** Checks an export, and describes it to the app. Also returns the posts that may be new again in a later record. */
export async function describeVolume(
  { endpoint, address, signal }: RecordSource,
  { file, from }: VolumeFile,
  progress: RecordProgress,
): Promise<{ described: RecordWithoutFiles; waiting: number[] }> {
  const report = await checkExport(file, { key: await endpoint.registryKey(), wasm, signal });
  const { result } = report;
  if (!result?.signaturesValid) throw new ConclaveError("corrupt", `the export is invalid: ${report.headline}`);
  const { conversationId, members } = result;
  const judged = result.posts.map((post, index) => ({
    ...post,
    position: from + index,
    from: members.find(({ agent }) => agent === post.author)?.user ?? post.author,
    context: readContext(post.content),
    objections: postObjections(report, index),
  }));
  const { positions, waiting } = findNewPosts(judged, progress);
  const posts = judged.map(({ hash, postId, author, content, position, from: party, objections }) => ({
    hash,
    postId,
    author,
    content,
    position,
    from: party,
    isNew: positions.has(position),
    isReliable: objections.length === 0,
  }));
  const name = recordName(conversationId, from, result.posts[0]?.recordHash ?? "");
  const hasWarnings = fileWarnings(report).length > 0;
  return { described: { name, address, conversationId, file, report, hasWarnings, posts }, waiting };
}
