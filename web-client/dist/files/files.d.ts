/**
 * Attaches and downloads files (decision 0064). Start at `Files.attach`.
 *
 * The calling tab encrypts and transfers, so no file crosses between tabs. Only `CreateUpload` goes through the store's owner,
 * which has the agent's proof.
 */
import { type FilePart } from "../content/read.js";
/** How far an upload or a download has come. After a retry, `bytes` begins again at 0. */
export interface FileProgress {
  readonly bytes: number;
  /** The size of the file, in bytes. The last report has as many `bytes`. */
  readonly total: number;
}
/** How to download a file. */
export interface DownloadOptions {
  /** Ends the transfer. */
  readonly signal?: AbortSignal | undefined;
  /** Called as bytes move. If it throws, the transfer fails with that error. */
  readonly onProgress?: ((progress: FileProgress) => void) | undefined;
}
/** How to attach a file. */
export interface AttachOptions extends DownloadOptions {
  /** The name that the members see, of 1 to 255 characters. By default the name of a `File`, or else `file`. */
  readonly name?: string | undefined;
}
/** The name and the type that a post gives a file. */
export declare function labelOf(blob: Blob, name?: string): Pick<FilePart, "name" | "type">;
