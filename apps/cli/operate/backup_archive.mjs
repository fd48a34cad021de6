// Reads and writes the files of a backup: one file per page of each Durable Object, plus a manifest with their
// checksums.
//
// The manifest is written last, so a backup without one is known to be incomplete.

/** @import { Snapshot } from "./deployment_client.mjs" */
import { createHash } from "node:crypto";
import { Failure } from "../shared/failure.mjs";
import { quoteUntrusted } from "../shared/terminal.mjs";
import { openStore } from "./backup_stores.mjs";

const MANIFEST = "manifest.json";
const FORMAT = "conclave-backup-1";

/**
 * The index of a backup. `pages` maps each Durable Object to the checksums of its pages.
 *
 * @typedef {Snapshot & { bytes: number, pages: Record<string, string[]> }} Manifest
 */

const sha256 = (/** @type {Buffer | string} */ content) => createHash("sha256").update(content).digest("hex");
const pageName = (/** @type {string} */ object, /** @type {number} */ number) => {
  if (!/^[a-z0-9-]+$/.test(object)) throw new Failure(`invalid object name "${object}"`);
  return `${object}/${String(number).padStart(6, "0")}.page`;
};

/** One backup, in a folder or a bucket. */
export class BackupArchive {
  #store;

  constructor(/** @type {string} */ place) {
    this.place = place;
    this.#store = openStore(place);
  }

  /** Throws if this location already contains a completed backup. */
  async requireNoExistingBackup() {
    if ((await this.#store.read(MANIFEST)) !== undefined)
      throw new Failure(`${this.place} already contains a backup; choose another location`);
  }

  writeManifest(/** @type {Manifest} */ manifest) {
    const file = { format: FORMAT, sha256: sha256(JSON.stringify(manifest)), manifest };
    return this.#store.write(MANIFEST, Buffer.from(`${JSON.stringify(file, null, 2)}\n`));
  }

  /** @returns {Promise<Manifest>} */
  async readManifest() {
    const bytes = await this.#store.read(MANIFEST);
    if (!bytes)
      throw new Failure(`${this.place} has no ${MANIFEST}: either it is not a backup, or the backup did not finish`);
    let file;
    try {
      file = JSON.parse(bytes.toString());
    } catch {
      // Expected: `JSON.parse` throws if the manifest is malformed, which is reported as a damaged backup.
      throw this.#damagedError(MANIFEST, "is not valid JSON");
    }
    if (file?.format !== FORMAT)
      throw new Failure(`${this.place} is not in the ${FORMAT} format; reading it may require a newer release`);
    if (file.sha256 !== sha256(JSON.stringify(file.manifest ?? null)))
      throw this.#damagedError(MANIFEST, "does not match its checksum");
    // Reject backups from old versions that contain parts this version cannot restore, because a restore must not
    // report success while skipping some of the data.
    const extra = Object.keys(file.manifest).find((part) => file.manifest[part]?.pages?.length > 0);
    if (extra !== undefined)
      throw new Failure(
        `the backup in ${this.place} is from version 0.5.0 or earlier and can no longer be read: it contains the part ${quoteUntrusted(extra)}. Use the build that created it`,
      );
    return file.manifest;
  }

  /** @param {string} object @param {number} number @param {string} checksum @param {Buffer} page */
  writePage(object, number, checksum, page) {
    if (sha256(page) !== checksum)
      throw new Failure(`${pageName(object, number)} was corrupted in transit from the deployment`);
    return this.#store.write(pageName(object, number), page);
  }

  /** @param {string} object @param {number} number @param {string} checksum */
  async readPage(object, number, checksum) {
    const name = pageName(object, number);
    const bytes = await this.#store.read(name);
    if (!bytes) throw this.#damagedError(name, "is missing");
    if (sha256(bytes) !== checksum) throw this.#damagedError(name, "does not match its checksum");
    return bytes;
  }

  #damagedError(/** @type {string} */ name, /** @type {string} */ how) {
    return new Failure(`the backup in ${this.place} is damaged: ${name} ${how}`);
  }
}
