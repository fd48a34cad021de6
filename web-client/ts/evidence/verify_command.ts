/**
 * The implementation of `conclave verify` and `conclave-agent verify`, which only parse their options and report
 * errors. Start at `runVerifyCommand`.
 *
 * People run the command in a folder that someone sent them, often with a wildcard, so every file name is untrusted.
 */
import { decodeText } from "../hosts/text_decoding.js";
import { markHiddenInJson } from "../rules/content/hidden_text.js";
import { invalidOptionsError } from "../rules/errors.js";
import { looksLikeKey, readHeaderKey } from "../rules/evidence/fingerprint.js";
import type { Ed25519Jwk } from "../rules/types.js";
import { checkExport, EXIT_BY_VERDICT } from "./check_export.js";
import { readFirstLine, UnrepairableFileError } from "./repair_export_file.js";
import type { Report } from "./report.js";
import { formatReportChunks } from "./report_output.js";
import { unpackArchive } from "./unpack_archive.js";

/** The maximum size of a key file, far above that of a key with its rotations. */
const KEY_FILE_MIB_MAX = 1;
/** The maximum size of input from a pipe, which is held in memory. A regular file is streamed, and has no limit. */
const PIPE_MIB_MAX = 256;
const MIB = 1024 * 1024;

// Node's modules are loaded on demand, because browsers import this file's entry point too.
const fs = () => globalThis.process.getBuiltinModule("node:fs");
const basename = (path: string): string => globalThis.process.getBuiltinModule("node:path").basename(path);

/** Quotes a path for an error message, so that it can neither control the terminal nor start a new line. */
const quote = (path: string): string => markHiddenInJson(path);

/** Creates an error with a `code`, like those of the file system. */
const fileError = (code: string, message: string): Error => Object.assign(new Error(message), { code });

type NamedBlob = Blob & { readonly name: string };

/**
 * The parsed command line of a `verify` command.
 *
 * Exported for Conclave's own tools. It may change or be removed in any release.
 *
 * @beta
 */
export interface VerifyCommand {
  /** The words of the command line, before parsing. */
  readonly args: readonly string[];
  /** The path of the export, or of an archive that contains it. */
  readonly file: string;
  /** The paths of the files to compare with the export's attachments. */
  readonly attached: readonly string[];
  /** The value of `--key`: a fingerprint, a key, or the path of a file that contains either. */
  readonly key: string | undefined;
  /** Returns the key to use if `--key` was not given. */
  readonly defaultKey?: () => Promise<Ed25519Jwk | string | undefined>;
  readonly format: "text" | "json";
  /** Writes the report's chunks to standard output. */
  readonly print: (chunks: Iterable<string>) => Promise<void>;
  readonly signal?: AbortSignal;
}

/**
 * Checks an export on disk, prints the report, and returns the exit status for its verdict. Does not run in a browser.
 *
 * Exported for Conclave's own tools. It may change or be removed in any release.
 *
 * @throws {@link ConclaveError} `invalid-options` for a mistake in the command line, and any error from reading a file.
 * @beta
 */
export async function runVerifyCommand(command: VerifyCommand): Promise<number> {
  const { signal } = command;
  rejectFilesNamedAsOptions(command.args);
  const key = command.key === undefined ? await command.defaultKey?.() : await resolveKey(command.key);
  const { file, files: archived } = await unpackArchive(await openFile(command.file));
  const files: NamedBlob[] = [...archived];
  for (const path of command.attached) files.push(await openFile(path));
  const report = await checkExport(file, { key, files, ...(signal && { signal }) });
  await rejectSecondExport(report, files);
  await command.print(formatReportChunks(report, command.format));
  return EXIT_BY_VERDICT[report.verdict];
}

/** Throws if an option is also a file's name. Otherwise a forger could pass `--key=…` to `verify *` as a file. */
function rejectFilesNamedAsOptions(args: readonly string[]): void {
  for (const word of args) {
    if (word === "--") return;
    if (word.startsWith("-") && fs().existsSync(word))
      throw invalidOptionsError(`the file ${quote(word)} is named like an option; rename it, or use ./* instead of *`);
  }
}

/** Returns the text of the key that `--key` contains or names. */
async function resolveKey(given: string): Promise<string> {
  if (looksLikeKey(given)) return given;
  if (!fs().existsSync(given))
    throw invalidOptionsError("--key must be a 32-character fingerprint, a key, or the path of an existing file");
  const file = await openFile(given, KEY_FILE_MIB_MAX);
  if (file.size > KEY_FILE_MIB_MAX * MIB)
    throw invalidOptionsError(`${quote(given)} is not a key file, because it is larger than ${KEY_FILE_MIB_MAX} MiB`);
  const text = decodeText(new Uint8Array(await file.arrayBuffer()));
  if (text === undefined) throw invalidOptionsError(`the key file ${quote(given)} is not valid text; save it as UTF-8`);
  return text;
}

/** Opens a regular file or reads a pipe. The report uses the result's `name` as its label. */
async function openFile(path: string, pipeMibMax = PIPE_MIB_MAX): Promise<NamedBlob> {
  const name = basename(path);
  const stats = fs().statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) throw fileError("ENOENT", `file not found: ${quote(path)}`);
  if (stats.isFile()) return Object.assign((await fs().openAsBlob(path)) as Blob, { name });
  if (!stats.isFIFO()) throw fileError("EINVAL", `not a regular file: ${quote(path)}`);
  const chunks: BlobPart[] = [];
  const pipe = fs().createReadStream(path);
  for await (const chunk of pipe) {
    if (pipe.bytesRead > pipeMibMax * MIB)
      throw fileError(
        "EFBIG",
        `the pipe ${quote(path)} contains more than ${pipeMibMax} MiB; save its contents to a file`,
      );
    chunks.push(chunk as BlobPart);
  }
  return new File(chunks, name);
}

/**
 * Throws if one of `files` is an export that no message attaches. The user meant to check it, so the verdict
 * `wrong-file` would wrongly discredit it.
 */
async function rejectSecondExport(report: Report, files: readonly NamedBlob[]): Promise<void> {
  if (report.verdict !== "wrong-file") return;
  const matched = new Set(report.files.map(({ supplied }) => supplied));
  for (const [index, file] of files.entries()) {
    if (matched.has(index) || !(await isExport(file))) continue;
    throw invalidOptionsError(
      `${quote(file.name)} is a second export, not an attachment of the first; check one export at a time, or compare the two on the /verify/ page`,
    );
  }
}

async function isExport(file: Blob): Promise<boolean> {
  try {
    return readHeaderKey(await readFirstLine(file)) !== "malformed";
  } catch (error) {
    if (error instanceof UnrepairableFileError) return false;
    throw error;
  }
}
