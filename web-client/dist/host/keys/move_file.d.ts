import type { Page } from "./tables.js";
/** Returns an encrypted file of the pages that `fill` writes, one after another. */
export declare function sealFile(
  passphrase: string,
  fill: (write: (page: Page) => Promise<void>) => Promise<void>,
): Promise<Blob>;
/**
 * Decrypts and checks a whole file.
 *
 * @throws {@link MoveError} `wrong-passphrase` or `damaged-file`
 */
export declare function openFile(file: Blob, passphrase: string): Promise<Page[]>;
