/**
 * Compares the files that a report's reader supplies with the attachments that the posts refer to. A post contains only
 * a file's hash, and the reader wants to know whether their copy is the same file. Start at `matchFiles`.
 *
 * Only hashes are compared. A file's name and type are chosen by the post's author, so the report's sentences never
 * quote them.
 */
import { safeFileName } from "../rules/content/file_name.js";
import { markHiddenInJson } from "../rules/content/hidden_text.js";
import { FILE_BYTES_MAX } from "../rules/content/field_validators.js";
import { type FilePart, readFiles } from "../rules/content/read.js";
import { encrypt, sha256 } from "../rules/content/cipher.js";
import type { HistoryEntry } from "../rules/types.js";
import type { Concern, Finding } from "./finding_types.js";
import type { Bytes } from "../rules/util/bytes.js";

/**
 * A file that the reader supplies for comparison with a post's attachment. Its name is used only to label it in the
 * report.
 */
export type SuppliedFile = Blob & {
  readonly name?: string;
  /** @internal The message and file number, as in `3-1`, of the one attachment that an archive says this file is. */
  readonly place?: string | undefined;
};

/** A file attached to a message, and the result of comparing it with the supplied files. */
export interface ReportedFile {
  /** The number of the message that the file is attached to, starting at 1. */
  readonly message: number;
  /** The file's number within its message, starting at 1. */
  readonly number: number;
  /** The file's SHA-256 hash in hexadecimal, as printed by `sha256sum`. */
  readonly sha256: string;
  /**
   * The result of comparing this attachment with the supplied files.
   *
   * - `matches`: a supplied file is both the one that the author described and the one that members could download.
   * - `not-supplied`: no supplied file has this hash.
   * - `conflicts`: a supplied file has this hash, but the message points to a different upload, so no member could have
   *   downloaded it.
   * - `unchecked`: a supplied file has this hash, but too many messages refer to it to check them all.
   */
  readonly status: "matches" | "not-supplied" | "conflicts" | "unchecked";
  /** The index of the supplied file with this hash, if there is one. */
  readonly supplied: number | undefined;
  /** A description of `status` in complete sentences. */
  readonly text: string;
}

/** The result of {@link matchFiles}. */
export interface FileMatchResult {
  readonly files: readonly ReportedFile[];
  /** The labels of the supplied files that no message refers to. */
  readonly unmatchedLabels: readonly string[];
}

/**
 * The maximum number of keys with which one supplied file is encrypted for comparison. Without a limit, every short
 * reference in a post could make the check encrypt another 25 MiB.
 */
const KEYS_PER_FILE_MAX = 32;
/**
 * The maximum number of files of each status that the finding lists. The report also shows every file with its
 * message.
 */
const LISTED_MAX = 20;

/**
 * A supplied file that may match an attachment. Its contents are in memory only while it is being hashed or encrypted.
 */
class CandidateFile {
  readonly index: number;
  readonly #file: SuppliedFile;
  /** The digests of the file's ciphertext, keyed by encryption key. */
  readonly #digests = new Map<string, string>();

  constructor(file: SuppliedFile, index: number) {
    this.#file = file;
    this.index = index;
  }

  get label(): string {
    const { name } = this.#file;
    return typeof name === "string" ? markHiddenInJson(safeFileName(name)) : `number ${this.index + 1}`;
  }

  /** Returns the file's SHA-256 hash, or `undefined` if the file is too large to be an attachment. */
  async hash(): Promise<string | undefined> {
    return this.#file.size > FILE_BYTES_MAX ? undefined : sha256(await this.#bytes());
  }

  /**
   * Checks that an attachment with the same hash as this file also matches it in size and in the digest of the
   * encrypted upload. That digest can be recomputed, because encryption is deterministic for a given key.
   */
  async compare(named: FilePart): Promise<Pick<ReportedFile, "status" | "text">> {
    const supplied = `the supplied file ${this.label}`;
    if (!this.#digests.has(named.key)) {
      if (this.#digests.size >= KEYS_PER_FILE_MAX)
        return { status: "unchecked", text: `Not checked, because too many messages refer to ${supplied}.` };
      this.#digests.set(named.key, await sha256(await encrypt(named.key, await this.#bytes())));
    }
    if (named.size !== this.#file.size || this.#digests.get(named.key) !== named.digest)
      return {
        status: "conflicts",
        text: `Its checksum matches ${supplied}, but the members could not have downloaded it.`,
      };
    const isRenamed = this.#file.name !== undefined && safeFileName(this.#file.name) !== safeFileName(named.name);
    const renamed = isRenamed ? " The message gives it a different name." : "";
    return { status: "matches", text: `It is identical to ${supplied}.${renamed}` };
  }

  async #bytes(): Promise<Bytes> {
    return new Uint8Array(await this.#file.arrayBuffer());
  }
}

/** Yields every file attached to `posts`, with the initial status `not-supplied`. */
function* attachedFiles(posts: readonly HistoryEntry[]): Generator<readonly [ReportedFile, FilePart]> {
  for (const [position, { content }] of posts.entries()) {
    for (const [index, part] of readFiles(content).entries()) {
      const { sha256 } = part;
      const text = "It was not supplied, so it was not checked.";
      yield [
        { message: position + 1, number: index + 1, sha256, status: "not-supplied", supplied: undefined, text },
        part,
      ];
    }
  }
}

/** Returns the result of file matching for a reader who has supplied no files. */
export const emptyFileMatching = (posts: readonly HistoryEntry[]): FileMatchResult => ({
  files: Array.from(attachedFiles(posts), ([reported]) => reported),
  unmatchedLabels: [],
});

/**
 * Compares the `supplied` files with the attachments of `posts`.
 *
 * @throws the signal's reason, or the error from a file that cannot be read.
 */
export async function matchFiles(
  posts: readonly HistoryEntry[],
  supplied: readonly SuppliedFile[],
  signal: AbortSignal | undefined,
): Promise<FileMatchResult> {
  const named = [...attachedFiles(posts)];
  const wanted = new Set<string | undefined>(named.map(([{ sha256 }]) => sha256));
  const hashAt = new Map(named.map(([{ message, number, sha256 }]) => [`${message}-${number}`, sha256]));
  const byHash = new Map<string | undefined, CandidateFile>();
  const unmatchedLabels = [] as string[];
  for (const candidate of supplied.map((file, index) => new CandidateFile(file, index))) {
    signal?.throwIfAborted();
    const hash = await candidate.hash();
    const place = supplied[candidate.index]?.place;
    if (!wanted.has(hash) || (place !== undefined && hashAt.get(place) !== hash)) unmatchedLabels.push(candidate.label);
    else if (!byHash.has(hash)) byHash.set(hash, candidate);
  }
  const files: ReportedFile[] = [];
  for (const [reported, part] of named) {
    signal?.throwIfAborted();
    const candidate = byHash.get(part.sha256);
    files.push({ ...reported, ...(await candidate?.compare(part)), supplied: candidate?.index });
  }
  return { files, unmatchedLabels };
}

/**
 * Returns the report's finding on attached files. It points out the files that were not compared, so that the reader
 * does not assume they were verified.
 */
export function filesFinding({ files, unmatchedLabels }: FileMatchResult): Finding[] {
  if (files.length + unmatchedLabels.length === 0) return [];
  const withStatus = (status: ReportedFile["status"]) => files.filter((file) => file.status === status);
  const conflicts = withStatus("conflicts");
  const matches = withStatus("matches");
  const details = [
    ...unmatchedLabels.map(
      (label) => `This supplied file matches no attachment, so it is a different file or has been changed: ${label}.`,
    ),
    ...[conflicts, withStatus("unchecked"), withStatus("not-supplied"), matches].flatMap((group) => [
      ...group.slice(0, LISTED_MAX).map(({ message, number, text }) => `Message ${message}, file ${number}: ${text}`),
      ...(group.length > LISTED_MAX ? [`The same applies to ${group.length - LISTED_MAX} more.`] : []),
    ]),
    "A match proves which file the author referred to. It does not prove that anyone opened it, or that its name and type are accurate.",
  ];
  const asked = { topic: "files", question: "Are these the attached files?", details } as const;
  const concerns: Concern[] = [];
  if (unmatchedLabels.length > 0) concerns.push("wrong-file");
  if (conflicts.length > 0) concerns.push("unsent-file");
  if (conflicts.length + matches.length < files.length) concerns.push("unchecked-file");
  if (unmatchedLabels.length > 0) {
    const which = unmatchedLabels.length === 1 ? "a supplied file does" : `${unmatchedLabels.length} supplied files do`;
    return [{ ...asked, support: "none", concerns, answer: `No, ${which} not match any attachment` }];
  }
  if (conflicts.length > 0)
    return [{ ...asked, support: "none", concerns, answer: "A message refers to a file that was not sent with it" }];
  if (matches.length === files.length) return [{ ...asked, support: "full", answer: "Yes" }];
  return [
    {
      ...asked,
      support: "partial",
      concerns,
      answer: `${files.length - matches.length} of ${files.length} not checked`,
    },
  ];
}
