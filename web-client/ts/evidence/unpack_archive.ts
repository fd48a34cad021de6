/** Unpacks the ZIP file that `archiveExport` writes. Anybody may have made it, so its size is checked first. */
import { ConclaveError, invalidOptionsError } from "../rules/errors.js";
import { ARCHIVE_BYTES_MAX, ARCHIVE_FILES_MAX, classifyEntry, placeOfEntry } from "../rules/export_archive.js";
import { describeError } from "../rules/util/foreign_error.js";
import { isBlob } from "../rules/util/type_guards.js";
import { readZipEntries, type ZipEntry } from "./zip_reader.js";

/** The first bytes of a ZIP file. An export starts with a brace. */
const ZIP_SIGNATURE = "PK\x03\x04";
/** The most that is unpacked: the attachments, and as much again for the export. */
const UNPACKED_BYTES_MAX = 2 * ARCHIVE_BYTES_MAX;
/** How much an archive may inflate. An export compresses about fivefold, and so do most documents. */
const INFLATION_MAX = { factor: 50, extraBytes: 64 << 20 };

const archiveError = (problem: string, cause?: unknown): ConclaveError =>
  new ConclaveError("invalid-file", `the ZIP file ${problem}`, { cause });

const toFile = async (entry: ZipEntry): Promise<File> =>
  Object.assign(new File([await entry.blob()], entry.name.split(/[/\\]/).at(-1) ?? ""), {
    place: placeOfEntry(entry.name),
  });

/**
 * Returns the export and the attachments in an archive, to pass to {@link checkExport}. Any file that is not a ZIP file
 * is returned as it is, without attachments.
 *
 * @throws {@link ConclaveError} `invalid-file` if the archive is damaged, too large, or has no export or several.
 */
export async function unpackArchive(archive: Blob): Promise<{ file: Blob; files: File[] }> {
  if (!isBlob(archive)) throw invalidOptionsError("the archive is not a `Blob`: use `new Blob([bytes])`");
  if ((await archive.slice(0, ZIP_SIGNATURE.length).text()) !== ZIP_SIGNATURE) return { file: archive, files: [] };
  try {
    const entries = await readZipEntries(archive);
    const ofKind = (kind: string) => entries.filter(({ name }) => classifyEntry(name) === kind);
    const [exported, ...others] = ofKind("export");
    const attachments = ofKind("attachment");
    if (exported === undefined || others.length > 0)
      throw archiveError("must contain exactly one conversation file (ending in .jsonl)");
    const bytes = attachments.reduce((sum, { size }) => sum + size, exported.size);
    if (bytes > UNPACKED_BYTES_MAX || attachments.length > ARCHIVE_FILES_MAX)
      throw archiveError(`contains more than 4 GiB or ${ARCHIVE_FILES_MAX} attachments`);
    // Entries that overlap take more room together than the archive has.
    const packedBytes = attachments.reduce((sum, { compressedSize }) => sum + compressedSize, exported.compressedSize);
    if (packedBytes > archive.size || bytes > INFLATION_MAX.factor * archive.size + INFLATION_MAX.extraBytes)
      throw archiveError("is compressed too much to be an export: unpack it yourself if you trust it");
    const files: File[] = [];
    for (const entry of attachments) files.push(await toFile(entry));
    return { file: await exported.blob(), files };
  } catch (cause) {
    throw cause instanceof ConclaveError
      ? cause
      : archiveError(`cannot be unpacked (${describeError(cause)}): if it is incomplete, ask for it again`, cause);
  }
}
