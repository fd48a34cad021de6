import type { HttpSettings } from "../transport/http_options.js";
import type { Bytes } from "./cipher.js";
type Fields = Readonly<Record<string, string>>;
/** One upload or download. */
export interface Transfer {
  readonly signal: AbortSignal;
  /** Gets the bytes that have moved in this attempt. */
  readonly onBytes: (bytes: number) => void;
}
export declare class FileHttp {
  #private;
  constructor(url: string, http: HttpSettings, isBrowser: boolean);
  /**
   * Resolves when the deployment serves the ciphertext. `allow` returns the headers for one attempt.
   *
   * @throws {@link FileError}, the errors of `allow`, or the signal's reason.
   */
  put(digest: string, sealed: Bytes, allow: () => Promise<Fields>, transfer: Transfer): Promise<void>;
  /**
   * Returns the bytes that the deployment serves, but reads no more than `length` (ATCH-056).
   *
   * @throws {@link FileError}, or the signal's reason.
   */
  get(digest: string, length: number, transfer: Transfer): Promise<Bytes>;
}
export {};
