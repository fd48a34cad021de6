/** Creates the export for a conversation's next record, and everything that is derived from it. */
import wasm from "../conclave_web_client_bg.wasm";
import type { Endpoint } from "../endpoint/endpoint.js";
import { checkExport } from "../evidence/check_export.js";
import { fileWarnings, isPostReliable } from "../evidence/reliance.js";
import { ConclaveError } from "../rules/errors.js";
import type { Address, HistoryEntry } from "../rules/types.js";
import type { VolumeFile } from "./record_queue.js";
import type { ConversationRecord } from "./record_types.js";
import { isVolumeFull, openVolume, recordName, type RecordProgress } from "./rules/records.js";

/** One conversation, for the duration of one attempt. */
export interface RecordSource {
  readonly endpoint: Endpoint;
  readonly address: Address;
  readonly signal: AbortSignal;
}

export type RecordWithoutFiles = Omit<ConversationRecord, "files" | "missingFiles">;

/** An export has a post's content once, and about six times as many bytes of signatures as a history entry has. */
const estimateBytes = ({ content, ...signed }: HistoryEntry): number =>
  new TextEncoder().encode(JSON.stringify(content)).length + 6 * JSON.stringify(signed).length;

export async function readPost({ endpoint, address, signal }: RecordSource, position: number) {
  return (await endpoint.history(address, { after: position, limit: 1, signal })).entries[0];
}

/**
 * Exports the current volume, with as many of the conversation's `total` posts as fit into it.
 *
 * @throws `unavailable` if the Registry provides no timestamp.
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
  if (from > 0 || end < total)
    return { from, file: (await endpoint.excerpt(address, { from, to: end - 1, signal })).file };
  const file = await endpoint.export(address, { signal });
  if (file.timestamp === undefined) throw new ConclaveError("unavailable", file.missing.join(" "), { retryable: true });
  return { from, file };
}

/** Checks an export, and describes it to the app, which has already received `recorded` posts. */
export async function describeVolume(
  { endpoint, address, signal }: RecordSource,
  { file, from }: VolumeFile,
  recorded: number,
): Promise<RecordWithoutFiles> {
  const report = await checkExport(file, { key: await endpoint.registryKey(), wasm, signal });
  const { result } = report;
  if (!result?.signaturesValid) throw new ConclaveError("corrupt", `the export is invalid: ${report.headline}`);
  const { conversationId, members, states } = result;
  const warnings = fileWarnings(report);
  const name = await recordName({
    conversationId,
    from,
    firstHash: result.posts[0]?.recordHash ?? "",
    states,
    warnings,
  });
  const posts = result.posts.map(({ hash, postId, author, content }, index) => ({
    hash,
    postId,
    author,
    content,
    position: from + index,
    from: members.find(({ agent }) => agent === author)?.user ?? author,
    isNew: from + index >= recorded,
    isReliable: isPostReliable(report, index),
  }));
  return { name, address, conversationId, file, report, hasWarnings: warnings.length > 0, posts };
}
