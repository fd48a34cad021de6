/** The public function `archiveExport`, which packs an export together with its attachments. */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { CancelOptions } from "../endpoint/posts/delivery.js";
import { type FilePart, readFiles } from "../rules/content/read.js";
import { hasCode, invalidOptionsError } from "../rules/errors.js";
import type { CertifiedRecord } from "../rules/evidence/history_lines.js";
import { ARCHIVE_BYTES_MAX, ARCHIVE_FILES_MAX, attachmentEntry, EXPORT_ENTRY } from "../rules/export_archive.js";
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

/** @internal Returns the attachments of an export, each with its path in the archive. */
export async function listAttachments(exported: Blob): Promise<{ name: string; file: FilePart }[]> {
  const lines = (await exported.text()).split("\n").filter((line) => line.startsWith('{"actionCertifiedRecord"'));
  return lines.flatMap((line, position) => {
    if (!line.includes('"conclave":"file"')) return [];
    const { content } = (JSON.parse(line) as CertifiedRecord).actionCertifiedRecord.recordCore.action.postIntent;
    return readFiles(content).map((file, index) => ({
      name: attachmentEntry(position + 1, index + 1, file.name),
      file,
    }));
  });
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
  const { files } = internalsOf(endpoint);
  checkCancelOptions(options);
  if (!isBlob(exported)) throw invalidOptionsError("the export is not a Blob: pass the result of `export`");
  const { signal } = options;
  const attachments = await listAttachments(exported);
  const missingFiles: FilePart[] = [];
  let failure: { readonly error: unknown } | undefined;
  async function* entries(): AsyncGenerator<{ name: string; input: Blob }> {
    yield { name: EXPORT_ENTRY, input: exported };
    let bytes = 0;
    for (const [index, { name, file }] of attachments.entries()) {
      const fits = index < ARCHIVE_FILES_MAX && bytes + file.size <= ARCHIVE_BYTES_MAX;
      if (fits) bytes += file.size;
      // The copies are not kept, because any member could otherwise use up the room for files.
      const downloading = fits ? files.download(file, { signal }, "discard") : undefined;
      const input = await downloading?.catch((error: unknown) => {
        if (signal?.aborted || hasCode(error, "closed")) failure = { error };
      });
      if (failure) return;
      if (input) yield { name, input };
      else missingFiles.push(file);
    }
  }
  const archive = await writeZip(entries());
  // Thrown only here, because a stream would replace the error with its own.
  if (failure) throw failure.error;
  return Object.assign(archive, { missingFiles });
}
