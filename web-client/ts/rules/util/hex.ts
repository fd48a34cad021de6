/** Hexadecimal encoding. A `Map` compares byte arrays by identity, so topics and hashes are kept as hex strings. */
import { bytesToHex, hexToBytes } from "@noble/hashes/utils.js";

/** Decodes an even number of hexadecimal digits. Throws a `RangeError` for any other text. */
export const fromHex = (hex: string): Uint8Array => hexToBytes(hex);

/**
 * Encodes bytes as lowercase hexadecimal digits. They are copied first, because the library rejects a `Buffer` from
 * another realm, such as Node's own under Jest.
 */
export const toHex = (bytes: Uint8Array): string => bytesToHex(new Uint8Array(bytes));
