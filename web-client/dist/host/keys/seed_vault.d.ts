import type { Host } from "../host.js";
/**
 * Converts a seed to the form in which one store keeps it. Both forms are base64url. A host that protects the whole store in
 * another way may return both unchanged. The caller must hold the store's lock.
 */
export interface SeedVault {
  /** Returns the form to store. Everything that `unwrap` needs is durable by then. */
  wrap(seed: string): Promise<string>;
  /** Returns the seed, or `undefined` if its wrapping key is gone. */
  unwrap(stored: string): Promise<string | undefined>;
  /** Deletes the wrapping key. */
  destroy(): Promise<void>;
}
/**
 * In a shared worker, WebKit refuses to store a `CryptoKey`, and reads a stored one as `null`. That must not look like a lost key.
 *
 * @throws {@link StoreError} `indexeddb-unavailable` if this context cannot keep a key.
 */
export declare function requireKeyStorage(): Promise<void>;
/** Returns a store's vault: an AES-GCM key that scripts cannot export. It has its own database, because a store has only bytes. */
export declare function seedVault(host: Host, store: string): SeedVault;
