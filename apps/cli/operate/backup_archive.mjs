// Reads and writes the files of a backup: one file per page of each Durable Object and of the agent's orders, plus a
// manifest with their checksums. Each file is encrypted separately in the age format.
//
// The manifest is written last, so a backup without one is known to be incomplete. It also decides whether the pages
// are encrypted, so unencrypted pages are only ever read as part of a backup from version 0.7.0 or 0.8.0.

/** @import { Decryption, Encryption } from "./backup_keys.mjs" */
/** @import { Snapshot } from "./deployment_client.mjs" */
import { createHash } from "node:crypto";
import { Failure, errorMessage } from "../shared/failure.mjs";
import { quoteUntrusted } from "../shared/terminal.mjs";
import { decodeText } from "../shared/text_decoding.mjs";
import { KEY_FILE_VARIABLE, findDecryption } from "./backup_keys.mjs";
import { openStore } from "./backup_stores.mjs";

const MANIFEST = "manifest.json";
const FORMAT = "conclave-backup-1";

/** The suffix of an encrypted file's name. */
const ENCRYPTED = ".age";

/**
 * The index of a backup. `pages` maps each Durable Object, and `orders` if there are any, to the checksums of its
 * decrypted pages. `isEncrypted` is not stored, but set according to the file that the manifest was read from.
 *
 * @typedef {Snapshot & {
 *   bytes: number, pages: Record<string, string[]>, orders?: { count: number } | { omitted: OrdersOmission },
 *   isEncrypted?: boolean,
 * }} Manifest
 * @typedef {"backend-only" | "no-route" | "no-approvals" | "failed"} OrdersOmission
 */

export const sha256 = (/** @type {Buffer | string} */ content) => createHash("sha256").update(content).digest("hex");
const pageName = (/** @type {string} */ object, /** @type {number} */ number) => {
  if (!/^[a-z0-9-]+$/.test(object)) throw new Failure(`invalid object name "${object}"`);
  return `${object}/${String(number).padStart(6, "0")}.page`;
};

/**
 * Encrypts or decrypts `bytes` with the library's streaming interface, because the other one copies its result several
 * times.
 * @param {Buffer} bytes @param {(input: ReadableStream<Uint8Array>) => Promise<ReadableStream<Uint8Array>>} cipher
 */
async function applyCipher(bytes, cipher) {
  const input = new ReadableStream({
    start(controller) {
      controller.enqueue(bytes);
      controller.close();
    },
  });
  const chunks = [];
  for await (const chunk of await cipher(input)) chunks.push(chunk);
  return Buffer.concat(chunks);
}

/** One backup, in a folder or a bucket. */
export class BackupArchive {
  #store;
  /**
   * The keys for reading, which `readManifest` sets unless the backup is unencrypted.
   * @type {Decryption | undefined}
   */
  #decryption;

  constructor(/** @type {string} */ place) {
    this.place = place;
    this.#store = openStore(place);
  }

  /** Throws if this location already contains a completed backup. */
  async requireNoExistingBackup() {
    if ((await this.#readManifestFiles()).some(Boolean))
      throw new Failure(`${this.place} already contains a backup; choose another location`);
  }

  /** @param {Encryption} encryption @param {Manifest} manifest */
  writeManifest(encryption, manifest) {
    const file = { format: FORMAT, sha256: sha256(JSON.stringify(manifest)), manifest };
    return this.#write(encryption, MANIFEST, Buffer.from(`${JSON.stringify(file, null, 2)}\n`));
  }

  /**
   * @param {Encryption} encryption
   * @param {string} object @param {number} number @param {string} checksum @param {Buffer} page
   */
  writePage(encryption, object, number, checksum, page) {
    if (sha256(page) !== checksum)
      throw new Failure(`${pageName(object, number)} was corrupted in transit from the deployment`);
    return this.#write(encryption, pageName(object, number), page);
  }

  /**
   * Reads the manifest, after finding the private key if the backup is encrypted. Call this before `readPage`.
   * @returns {Promise<Manifest>}
   */
  async readManifest() {
    const [encrypted, unencrypted] = await this.#readManifestFiles();
    if (encrypted && unencrypted) {
      throw new Failure(
        `${this.place} has an unencrypted ${MANIFEST} next to ${MANIFEST}${ENCRYPTED}; remove the one that is not part of your backup`,
      );
    }
    if (unencrypted) return { ...this.#parseManifest(unencrypted), isEncrypted: false };
    if (!encrypted) {
      throw new Failure(
        `${this.place} has no ${MANIFEST}${ENCRYPTED}: either it is not a backup, or the backup did not finish`,
      );
    }
    this.#decryption ??= await findDecryption();
    if (!this.#decryption) {
      throw new Failure(
        `the backup in ${this.place} is encrypted; set the environment variable ${KEY_FILE_VARIABLE} to the path of the file with its private key`,
      );
    }
    return { ...this.#parseManifest(await this.#decrypt(this.#decryption, MANIFEST, encrypted)), isEncrypted: true };
  }

  /**
   * Returns a decrypted page, after verifying its checksum.
   * @param {string} object @param {number} number @param {string} checksum
   */
  async readPage(object, number, checksum) {
    const name = pageName(object, number);
    const stored = await this.#store.read(this.#storedName(name));
    if (!stored) throw this.#damagedError(name, "is missing");
    const page = this.#decryption ? await this.#decrypt(this.#decryption, name, stored) : stored;
    if (sha256(page) !== checksum) throw this.#damagedError(name, "does not match its checksum");
    return page;
  }

  #readManifestFiles() {
    return Promise.all([MANIFEST + ENCRYPTED, MANIFEST].map((name) => this.#store.read(name)));
  }

  /** @param {Buffer} bytes @returns {Manifest} */
  #parseManifest(bytes) {
    let file;
    try {
      file = JSON.parse(decodeText(bytes) ?? "");
    } catch {
      // Expected: `JSON.parse` throws if the manifest is malformed, which is reported as a damaged backup.
      throw this.#damagedError(MANIFEST, "is not valid JSON");
    }
    if (file?.format !== FORMAT)
      throw new Failure(`${this.place} is not in the ${FORMAT} format; reading it may require a newer release`);
    if (file.sha256 !== sha256(JSON.stringify(file.manifest ?? null)))
      throw this.#damagedError(MANIFEST, "does not match its checksum");
    // A restore must not report success while it skips pages that are listed outside `pages`.
    const extra = Object.keys(file.manifest).find((part) => file.manifest[part]?.pages?.length > 0);
    if (extra !== undefined)
      throw new Failure(
        `the backup in ${this.place} contains the unknown part ${quoteUntrusted(extra)}; use the release that created it`,
      );
    return file.manifest;
  }

  /** @param {Encryption} encryption @param {string} name @param {Buffer} content */
  async #write({ encrypter }, name, content) {
    await this.#store.write(name + ENCRYPTED, await applyCipher(content, (input) => encrypter.encrypt(input)));
  }

  /** @param {Decryption} decryption @param {string} name @param {Buffer} bytes */
  async #decrypt({ decrypter, keyFile }, name, bytes) {
    try {
      return await applyCipher(bytes, (input) => decrypter.decrypt(input));
    } catch (error) {
      // The library has no error types. Once the key has opened the manifest, a page that it cannot open is damaged.
      if (name !== MANIFEST || !errorMessage(error).includes("no identity matched"))
        throw this.#damagedError(name, "cannot be decrypted");
      throw new Failure(
        `the key in ${keyFile} does not open the backup in ${this.place}; set the environment variable ${KEY_FILE_VARIABLE} to the path of the file with the right key`,
      );
    }
  }

  #storedName(/** @type {string} */ name) {
    return this.#decryption ? name + ENCRYPTED : name;
  }

  #damagedError(/** @type {string} */ name, /** @type {string} */ how) {
    return new Failure(`the backup in ${this.place} is damaged: ${this.#storedName(name)} ${how}`);
  }
}
