/** Reads ZIP files. The package bundles the library into this script. */
import { unzipRaw } from "unzipit";

/** An entry of a ZIP file. `size` is its declared size, and `blob` fails if it inflates to any other. */
export interface ZipEntry {
  readonly name: string;
  readonly size: number;
  readonly compressedSize: number;
  blob(): Promise<Blob>;
}

export async function readZipEntries(file: Blob): Promise<readonly ZipEntry[]> {
  return (await unzipRaw(file)).entries;
}
