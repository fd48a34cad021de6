// The files of a backup: one for each page of each object, and a manifest with their checksums. An agent's receipt store adds one
// file for each receipt, and pages of entries that name those files. Both are named by their checksums, so none is ever changed.
//
// The manifest is written last, so a backup without one is known to be unfinished.

/** @import { Snapshot } from "./deployment.mjs" */
/** @import { Entry, ReceiptCopy } from "./receipts.mjs" */
import { createHash } from "node:crypto";
import { Failure } from "../shared/failure.mjs";
import { openStore } from "./stores.mjs";

const MANIFEST = "manifest.json";
const FORMAT = "conclave-backup-1";

/** The folder that has the receipts and nothing else, for `conclave verify`. */
export const RECEIPTS = "receipts";

/**
 * @typedef {Snapshot & { bytes: number, pages: Record<string, string[]>, receiptStore?: ReceiptCopy }} Manifest
 *   `pages` has the checksums by object.
 */

/** A part of the backup is missing, changed or refused. */
export class Damage extends Failure {}

const sha256 = (/** @type {Buffer | string} */ content) => createHash("sha256").update(content).digest("hex");
const pageName = (/** @type {string} */ object, /** @type {number} */ number) => {
  if (!/^[a-z0-9-]+$/.test(object)) throw new Failure(`"${object}" is not the name of an object`);
  return `${object}/${String(number).padStart(6, "0")}.page`;
};

const nameByChecksum = (/** @type {string} */ folder, /** @type {string} */ checksum) => {
  if (!/^[0-9a-f]{64}$/.test(checksum)) throw new Failure(`the backup names a file of ${folder}/ without its checksum`);
  return `${folder}/${checksum}.json`;
};
const entriesName = (/** @type {string} */ checksum) => nameByChecksum("entries", checksum);

/** Where a receipt is in a backup. */
export const receiptName = (/** @type {string} */ checksum) => nameByChecksum(RECEIPTS, checksum);

/** One backup, in a folder or a bucket. */
export class Archive {
  #store;

  constructor(/** @type {string} */ place) {
    this.place = place;
    this.#store = openStore(place);
  }

  /** Fails if a finished backup is here. */
  async requireUnused() {
    if ((await this.#store.read(MANIFEST)) !== undefined)
      throw new Failure(`${this.place} already contains a backup; choose another place`);
  }

  writeManifest(/** @type {Manifest} */ manifest) {
    const file = { format: FORMAT, sha256: sha256(JSON.stringify(manifest)), manifest };
    return this.#store.write(MANIFEST, Buffer.from(`${JSON.stringify(file, null, 2)}\n`));
  }

  /** @returns {Promise<Manifest>} */
  async readManifest() {
    const bytes = await this.#store.read(MANIFEST);
    if (!bytes) throw new Failure(`${this.place} has no ${MANIFEST}: it is not a backup, or the backup did not finish`);
    let file;
    try {
      file = JSON.parse(bytes.toString());
    } catch {
      // Expected: a SyntaxError.
      throw this.#damaged(MANIFEST, "is not JSON");
    }
    if (file?.format !== FORMAT)
      throw new Failure(`${this.place} is not in the format ${FORMAT}; it may need a later release`);
    if (file.sha256 !== sha256(JSON.stringify(file.manifest ?? null)))
      throw this.#damaged(MANIFEST, "does not match its checksum");
    return file.manifest;
  }

  /** @param {string} object @param {number} number @param {string} checksum @param {Buffer} page */
  writePage(object, number, checksum, page) {
    if (sha256(page) !== checksum)
      throw new Failure(`${pageName(object, number)} was damaged on its way from the deployment`);
    return this.#store.write(pageName(object, number), page);
  }

  /** @param {string} object @param {number} number @param {string} checksum */
  readPage(object, number, checksum) {
    return this.#read(pageName(object, number), checksum);
  }

  /** Returns the checksum. */
  writeReceipt(/** @type {string} */ text) {
    return this.#write(receiptName, text);
  }

  async readReceipt(/** @type {string} */ checksum) {
    return (await this.#read(receiptName(checksum), checksum)).toString();
  }

  /** Returns the checksum. */
  writeEntries(/** @type {Entry[]} */ entries) {
    return this.#write(entriesName, JSON.stringify(entries));
  }

  /** @returns {Promise<Entry[]>} */
  async readEntries(/** @type {string} */ checksum) {
    return JSON.parse((await this.#read(entriesName(checksum), checksum)).toString());
  }

  async #write(/** @type {(checksum: string) => string} */ nameOf, /** @type {string} */ text) {
    const checksum = sha256(text);
    await this.#store.write(nameOf(checksum), Buffer.from(text));
    return checksum;
  }

  async #read(/** @type {string} */ name, /** @type {string} */ checksum) {
    const bytes = await this.#store.read(name);
    if (!bytes) throw this.#damaged(name, "is missing");
    if (sha256(bytes) !== checksum) throw this.#damaged(name, "does not match its checksum");
    return bytes;
  }

  #damaged(/** @type {string} */ name, /** @type {string} */ how) {
    return new Damage(`the backup in ${this.place} is damaged: ${name} ${how}`);
  }
}
