import type { Connection } from "../transport/connection.js";
/** Asks the Registry for the timestamp of a hash in base64url. Returns the export's last line, if `isTrusted` accepts it. */
export declare function fetchTimestamp(
  connection: Connection,
  sha256: string,
  isTrusted: (line: string) => boolean,
  signal: AbortSignal | undefined,
): Promise<string>;
