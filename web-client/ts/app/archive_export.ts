/** The public function `archiveExport`, which packs an export together with its attachments. */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { CancelOptions } from "../endpoint/posts/delivery.js";
import { type FilePart, readFiles } from "../rules/content/read.js";
import { hasCode, invalidOptionsError } from "../rules/errors.js";
import { readHeaderKey } from "../rules/evidence/fingerprint.js";
import type { CertifiedRecord } from "../rules/evidence/history_lines.js";
import { ARCHIVE_BYTES_MAX, ARCHIVE_FILES_MAX, attachmentEntry, EXPORT_ENTRY } from "../rules/export_archive.js";
import { blobToStream } from "../rules/util/blob.js";
import { isBlob } from "../rules/util/type_guards.js";
import { writeZip } from "../views/zip_writer.js";
import { checkCancelOptions } from "./devices.js";

/** A ZIP file with an export and its attachments. */
export interface ExportArchive extends Blob {
  /**
   * The attachments that are not in the archive, because neither this device nor the deployment could supply them, or
   * because it had reached 2 GiB or 10,000 files.
   */
  readonly missingFiles: readonly FilePart[];
}

/** An attachment of an export, and its path in the archive. */
interface Attachment {
  readonly name: string;
  readonly author: string;
  readonly file: FilePart;
}

/** How many of one author's files may fail to download before the rest are left out, since a post can cite any. */
const FAILURES_MAX = 200;

async function* readLines(text: Blob): AsyncGenerator<string, undefined> {
  const reader = (blobToStream(text) as ReadableStream<BufferSource>).pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = (rest + chunk.value).split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
  yield rest;
}

/** @internal Returns the attachments of an export. A file that several posts cite is listed for the first. */
export async function listAttachments(exported: Blob): Promise<Attachment[]> {
  const attachments = new Map<string, Attachment>();
  let message = 0;
  for await (const line of readLines(exported)) {
    if (!line.startsWith('{"actionCertifiedRecord"')) continue;
    message += 1;
    if (!line.includes('"conclave":"file"')) continue;
    const post = (JSON.parse(line) as CertifiedRecord).actionCertifiedRecord.recordCore.action.postIntent;
    for (const [index, file] of readFiles(post.content).entries()) {
      const id = `${file.digest} ${file.size} ${file.key} ${file.sha256}`;
      const name = attachmentEntry(message, index + 1, file.name);
      if (!attachments.has(id)) attachments.set(id, { name, author: post.authorAgentId, file });
    }
  }
  return [...attachments.values()];
}

/**
 * Packs an export and its attachments into one ZIP file, which is not encrypted. The verify page and `conclave verify`
 * accept it as it is. Files that this device does not have are downloaded.
 *
 * @example
 * ```ts
 * const archive = await archiveExport(endpoint, await deal.export());
 * for (const { name } of archive.missingFiles) console.warn(`${safeFileName(name)} is missing`);
 * ```
 *
 * @param exported - the result of a view's `export` or of `Endpoint.export`.
 * @throws {@link client!ConclaveError ConclaveError} if the endpoint is closed, or the signal's reason.
 */
export async function archiveExport(
  endpoint: Endpoint,
  exported: Blob,
  options: CancelOptions = {},
): Promise<ExportArchive> {
  checkCancelOptions(options);
  const header = isBlob(exported) ? (await readLines(exported).next()).value : "";
  if (readHeaderKey(header ?? "") === "malformed") throw invalidOptionsError("pass the result of `export`");
  return packArchive(endpoint, exported, await listAttachments(exported), options.signal);
}

/** @internal */
export async function packArchive(
  endpoint: Endpoint,
  exported: Blob,
  attachments: readonly Attachment[],
  signal: AbortSignal | undefined,
): Promise<ExportArchive> {
  const { files } = internalsOf(endpoint);
  const failures = new Map<string, number>();
  const missingFiles: FilePart[] = [];
  let failure: { readonly error: unknown } | undefined;
  async function* entries(): AsyncGenerator<{ name: string; input: Blob }> {
    yield { name: EXPORT_ENTRY, input: exported };
    let bytes = 0;
    let count = 0;
    for (const { name, author, file } of attachments) {
      const failed = failures.get(author) ?? 0;
      const fits = count < ARCHIVE_FILES_MAX && bytes + file.size <= ARCHIVE_BYTES_MAX && failed < FAILURES_MAX;
      // The copies are not kept, because any member could otherwise use up the room for files.
      const downloading = fits ? files.download(file, { signal }, "discard") : undefined;
      const input = await downloading?.catch((error: unknown) => {
        if (signal?.aborted || hasCode(error, "closed")) failure = { error };
      });
      if (failure) return;
      if (input) {
        bytes += file.size;
        count += 1;
        yield { name, input };
      } else {
        failures.set(author, failed + Number(fits));
        missingFiles.push(file);
      }
    }
  }
  const archive = await writeZip(entries());
  // Thrown only here, because a stream would replace the error with its own.
  if (failure) throw failure.error;
  return Object.assign(archive, { missingFiles });
}
