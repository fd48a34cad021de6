/**
 * Encrypts the agent's *seed* (the secret bytes from which its private key is derived) with a non-extractable WebCrypto
 * key, so that a dump of IndexedDB does not reveal the private key. A script on the same origin, or anyone with access
 * to the browser's profile, can still obtain the seed; see `docs/keys.md`.
 */
import { ConclaveError } from "../../rules/errors.js";
import { fromBase64url, toBase64url } from "../../rules/util/base64url.js";
import type { StorageHost, SeedVault } from "../host.js";
import { canStore } from "./indexed_db.js";
import { singleRowAccessor } from "../row_access.js";

const NONCE_BYTES = 12;
/** The name of the only table, and the key of its only row. */
const KEY = "key";

const generateWrappingKey = () =>
  crypto.subtle.generateKey({ name: "AES-GCM", length: 256 }, false, ["encrypt", "decrypt"]);

/**
 * Checks that this context can store a `CryptoKey`. In a shared worker, WebKit refuses to store one and reads an
 * existing one as `null`, which must not be mistaken for a lost key.
 *
 * @throws {@link ConclaveError} `store-unavailable` if this context cannot store a key.
 */
export async function requireKeyStorage(): Promise<void> {
  if (await canStore(await generateWrappingKey())) return;
  throw new ConclaveError(
    "store-unavailable",
    "this browser cannot store a CryptoKey here (WebKit cannot in shared workers): open the agent in a page or a dedicated worker",
  );
}

/**
 * Returns the vault that encrypts a store's seed with a non-extractable AES-GCM key. That key has its own database,
 * because a store can hold only bytes.
 */
export function seedVault(host: StorageHost, store: string): SeedVault {
  const name = `${store} key`;
  const row = singleRowAccessor(host, name, KEY, [KEY]);
  const readKey = async (): Promise<CryptoKey | undefined> => {
    const key = (await row.read()) as CryptoKey | null | undefined;
    if (key === null) await requireKeyStorage();
    return key ?? undefined;
  };
  return {
    async wrap(seed) {
      if (!(await readKey())) {
        // If the page is suspended here, another tab may take over and create the key first, so never overwrite an
        // existing key.
        await row.writeFirst(await generateWrappingKey()).catch(async (thrown: unknown) => {
          await requireKeyStorage();
          throw thrown;
        });
      }
      const iv = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
      // Encrypt with the key as read back from the database, so that a browser that cannot read it back fails now,
      // before the seed depends on it.
      const sealed = await crypto.subtle.encrypt(
        { name: "AES-GCM", iv },
        (await readKey()) as CryptoKey,
        fromBase64url(seed),
      );
      return toBase64url(Uint8Array.of(...iv, ...new Uint8Array(sealed)));
    },
    async unwrap(stored) {
      const key = await readKey();
      if (!key) return undefined;
      const bytes = fromBase64url(stored);
      return crypto.subtle
        .decrypt({ name: "AES-GCM", iv: bytes.slice(0, NONCE_BYTES) }, key, bytes.slice(NONCE_BYTES))
        .then(
          (seed) => toBase64url(new Uint8Array(seed)),
          // Expected: decryption rejects with an OperationError if the seed was encrypted with a different key, which
          // counts as a lost key.
          () => undefined,
        );
    },
    destroy: () => host.remove(name),
  };
}
