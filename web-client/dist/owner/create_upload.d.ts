import type { Connection } from "../transport/connection.js";
/**
 * Returns the headers of the `PUT`. `digest` is in hexadecimal.
 *
 * @throws {@link FileError}
 */
export declare function createUpload(
  connection: Connection,
  digest: string,
  contentLength: number,
  signal: AbortSignal | undefined,
): Promise<Record<string, string>>;
