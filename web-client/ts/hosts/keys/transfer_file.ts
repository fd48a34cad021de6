/**
 * Reads and writes the file that carries a moved agent. It contains the agent's key and history, so it is encrypted
 * with a passphrase. See `docs/decisions/0025-key-storage-and-transfer.md` for the layout.
 *
 * The file is a header followed by the frames of `frames.ts`, each after its length.
 */
import { ConclaveError } from "../../rules/errors.js";
import { describeError } from "../../rules/util/foreign_error.js";
import type { Bytes } from "../../rules/util/bytes.js";
import type { TableChunk } from "./database_copy.js";
import { bigEndian, deriveFrameKey, EMPTY_FRAME, encodePage, frameCipher, parsePage, SALT_BYTES } from "./frames.js";

const MAGIC = "conclave-move/1\n";
const LENGTH_BYTES = 4;
const TAG_BYTES = 16;
/**
 * The size of the header: the magic string, the salt and the first frame. The header is followed by its SHA-256, so
 * that corruption is not mistaken for a wrong passphrase.
 */
const HEADER_BYTES = MAGIC.length + SALT_BYTES + LENGTH_BYTES + TAG_BYTES;
const CHECKSUM_BYTES = 32;
/**
 * The iteration count that OWASP recommends for PBKDF2-HMAC-SHA256. It is fixed rather than read from the file, so that
 * a malicious file cannot tie up the reader.
 */
const ITERATIONS = 600_000;

/** Returns an encrypted file containing the pages of rows that `fill` writes. `fill` must write them one at a time. */
export async function encryptTransferFile(
  passphrase: string,
  fill: (write: (page: TableChunk) => Promise<void>) => Promise<void>,
): Promise<Blob> {
  const salt = crypto.getRandomValues(new Uint8Array(SALT_BYTES));
  const encrypt = frameCipher("encrypt", await deriveKey(passphrase, salt));
  const frame = async (content: Bytes = EMPTY_FRAME): Promise<Blob> => {
    const sealed = await encrypt(content);
    return new Blob([bigEndian(sealed.byteLength, LENGTH_BYTES), sealed]);
  };
  const header = await new Blob([MAGIC, salt, await frame()]).arrayBuffer();
  const parts: BlobPart[] = [header, await crypto.subtle.digest("SHA-256", header)];
  await fill(async (page) => void parts.push(await frame(encodePage(page))));
  return new Blob([...parts, await frame()], { type: "application/octet-stream" });
}

/**
 * Decrypts and validates a moved agent's entire file, and returns its pages of rows.
 *
 * @throws {@link ConclaveError} `wrong-passphrase` or `invalid-file`
 */
export async function decryptTransferFile(file: Blob, passphrase: string): Promise<TableChunk[]> {
  let offset = 0;
  const read = async (length: number): Promise<ArrayBuffer> => {
    if (offset + length > file.size) throw new RangeError("it is truncated");
    return file.slice(offset, (offset += length)).arrayBuffer();
  };
  try {
    const header = await read(HEADER_BYTES);
    if (!new TextDecoder().decode(header).startsWith(MAGIC))
      throw new TypeError("it is not a transfer file, or is from a newer release");
    const checksum = new Uint8Array(await crypto.subtle.digest("SHA-256", header));
    if (checksum.join() !== new Uint8Array(await read(CHECKSUM_BYTES)).join())
      throw new TypeError("its header is corrupt");
    const salt = header.slice(MAGIC.length, MAGIC.length + SALT_BYTES);
    const decrypt = frameCipher("decrypt", await deriveKey(passphrase, salt));
    // Expected: decryption rejects with an OperationError, which gives no reason. The header's checksum has been
    // verified, so the passphrase must be wrong.
    await decrypt(header.slice(-TAG_BYTES)).catch(() => {
      throw new ConclaveError("wrong-passphrase", "wrong passphrase for this file");
    });
    const pages: TableChunk[] = [];
    for (;;) {
      const sealed = await read(new DataView(await read(LENGTH_BYTES)).getUint32(0));
      // Expected: Web Crypto's OperationError. The passphrase has been verified, so the frame must be corrupt.
      const frame = await decrypt(sealed).catch(() => Promise.reject(new TypeError("its content is corrupt")));
      if (frame.byteLength === 0) break;
      pages.push(parsePage(new Uint8Array(frame)));
    }
    if (offset < file.size) throw new RangeError("it has trailing bytes");
    return pages;
  } catch (cause) {
    if (cause instanceof ConclaveError) throw cause;
    throw new ConclaveError("invalid-file", `failed to read the file at byte ${offset}: ${describeError(cause)}`, {
      cause,
    });
  }
}

function deriveKey(passphrase: string, salt: BufferSource): Promise<CryptoKey> {
  // Normalise the passphrase, because different keyboards produce different code points for the same letter.
  const secret = new TextEncoder().encode(passphrase.normalize("NFKC"));
  return deriveFrameKey(secret, { name: "PBKDF2", hash: "SHA-256", salt, iterations: ITERATIONS });
}
