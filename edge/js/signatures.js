// @ts-check
// Verifies token signatures with WebCrypto, which the `worker` crate does not wrap. This keeps RSA and P-384 code out
// of the WebAssembly module.

/**
 * @type {Record<string, SubtleCryptoImportKeyAlgorithm>} WebCrypto's parameters for the algorithms of
 *   crates/credentials.
 */
const PARAMETERS = {
  RS256: { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" },
  RS384: { name: "RSASSA-PKCS1-v1_5", hash: "SHA-384" },
  RS512: { name: "RSASSA-PKCS1-v1_5", hash: "SHA-512" },
  ES256: { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" },
  ES384: { name: "ECDSA", namedCurve: "P-384", hash: "SHA-384" },
  EdDSA: { name: "Ed25519" },
};

/** The maximum number of cached imported keys. A key set has at most 64, and is replaced as a whole. */
const IMPORTED_KEYS_MAX = 256;

const importedKeys = new Map();

/**
 * Verifies `signature` over `signed`. `key` is a JSON Web Key as text, or the bytes of a SubjectPublicKeyInfo. Returns
 * false if the key cannot be imported.
 * @param {string} algorithm @param {string | Uint8Array} key @param {Uint8Array} signed @param {Uint8Array} signature
 */
export async function verifySignature(algorithm, key, signed, signature) {
  try {
    const name = `${algorithm} ${key}`;
    let usable = importedKeys.get(name);
    if (!usable) {
      const [format, material] = typeof key === "string" ? ["jwk", JSON.parse(key)] : ["spki", key];
      usable = await crypto.subtle.importKey(format, material, PARAMETERS[algorithm], false, ["verify"]);
      if (importedKeys.size >= IMPORTED_KEYS_MAX) importedKeys.clear();
      importedKeys.set(name, usable);
    }
    return await crypto.subtle.verify(PARAMETERS[algorithm], usable, signature, signed);
  } catch {
    // Expected: WebCrypto rejects the key or the signature as malformed. Any caller could trigger this repeatedly, so
    // it is not logged.
    return false;
  }
}
