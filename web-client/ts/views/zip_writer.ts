/** Writes ZIP files. The package bundles the library into this script. */
import { downloadZip } from "client-zip";

/** Returns an uncompressed ZIP file. It asks for one entry at a time, so they need not all be in memory. */
export function writeZip(entries: AsyncIterable<{ readonly name: string; readonly input: Blob }>): Promise<Blob> {
  return downloadZip(entries).blob();
}
