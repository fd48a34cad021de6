/** Verifies Ed25519 with Web Crypto, which is faster than WebAssembly and in some browsers uses another thread. */

const KEY_BYTES = 32;
const SIGNATURE_BYTES = 64;
const LENGTH_BYTES = 4;

/** Web Crypto accepts only bytes in non-shared memory. TypeScript before 5.7 cannot read `Uint8Array<ArrayBuffer>`. */
export type Bytes = ReturnType<Uint8Array["slice"]>;

/** The maximum number of cached imported keys. A conversation needs one per member. */
const KEYS_MAX = 64;

/**
 * Creates a verifier for packed signatures. Each entry is the key, the signature, the text's length (four bytes,
 * little-endian) and the text. The result has a 1 for each valid signature. A 0 means invalid or not checked, and the
 * caller must verify that signature itself. Never rejects.
 */
export function platformVerifier(): (packed: Bytes) => Promise<Uint8Array> {
  const keys = new Map<string, Promise<CryptoKey>>();
  const imported = (bytes: Bytes): Promise<CryptoKey> => {
    const name = bytes.join();
    let key = keys.get(name);
    if (key === undefined) {
      if (keys.size >= KEYS_MAX) keys.clear();
      key = crypto.subtle.importKey("raw", bytes, "Ed25519", false, ["verify"]);
      keys.set(name, key);
    }
    return key;
  };
  const holds = async (key: Bytes, signature: Bytes, text: Bytes): Promise<number> => {
    try {
      return Number(await crypto.subtle.verify("Ed25519", await imported(key), signature, text));
    } catch {
      return 0;
    }
  };
  return async (packed) => {
    const view = new DataView(packed.buffer);
    const verdicts: Promise<number>[] = [];
    for (let at = 0; at < packed.length; ) {
      const take = (bytes: number): Bytes => packed.subarray(at, (at += bytes));
      const [key, signature] = [take(KEY_BYTES), take(SIGNATURE_BYTES)];
      const length = view.getUint32(at, true);
      at += LENGTH_BYTES;
      verdicts.push(holds(key, signature, take(length)));
    }
    return Uint8Array.from(await Promise.all(verdicts));
  };
}
