import type { HistoryEntry } from "../types.js";
import type { Finding } from "./findings.js";
/** A file that the reader has. Its name only labels it in the report. */
export type SuppliedFile = Blob & {
  readonly name?: string;
};
/** A file that a message names. */
export interface ReportedFile {
  /** The number of the message, from 1. */
  readonly message: number;
  /** The file's number in that message, from 1. */
  readonly number: number;
  /** In hexadecimal, as `sha256sum` prints it. */
  readonly sha256: string;
  /**
   * - `matches`: a supplied file is the one that the author named, and the one that a download gives.
   * - `not-supplied`: no supplied file has this hash.
   * - `conflicts`: a supplied file has this hash, but the message points to another upload. No member could download it.
   * - `unchecked`: a supplied file has this hash, but too many messages name it to check them all.
   */
  readonly status: "matches" | "not-supplied" | "conflicts" | "unchecked";
  /** The index of the supplied file with this hash. */
  readonly supplied: number | undefined;
  /** Whole sentences that say the same. */
  readonly text: string;
}
/** The result of {@link matchFiles}. */
export interface FileMatching {
  readonly files: readonly ReportedFile[];
  /** The labels of the supplied files that no message names. */
  readonly strays: readonly string[];
}
/** The matching for a reader who has supplied nothing. */
export declare const withoutFiles: (posts: readonly HistoryEntry[]) => FileMatching;
/** @throws the signal's reason, or the error of a file that cannot be read. */
export declare function matchFiles(
  posts: readonly HistoryEntry[],
  supplied: readonly SuppliedFile[],
  signal: AbortSignal | undefined,
): Promise<FileMatching>;
/** A report on a conversation must not lend its green to a contract that nobody has compared. */
export declare function filesFinding({ files, strays }: FileMatching): Finding[];
