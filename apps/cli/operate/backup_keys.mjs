// Finds, validates and creates the keys that encrypt backups. They are age keys (https://age-encryption.org/v1), so
// taking a backup needs only a public key, and `age-keygen` and `age --decrypt` work too.
//
// No error here quotes a key or the library's message, which can contain a private key.

/** @import { Decrypter, Encrypter } from "age-encryption" */
import fs from "node:fs";
import path from "node:path";
import { Failure } from "../shared/failure.mjs";
import { PRIVATE_FOLDER, createPrivateFolder, writePrivately } from "../shared/files.mjs";
import { readText } from "../shared/text_file.mjs";

/**
 * @typedef {object} Encryption The public keys that a backup is encrypted to.
 * @property {Encrypter} encrypter
 * @property {string[]} publicKeys
 *
 * @typedef {object} Decryption The private keys that may open a backup.
 * @property {Decrypter} decrypter
 * @property {string} keyFile The file that they were read from.
 */

export const PUBLIC_KEY_VARIABLE = "CONCLAVE_BACKUP_PUBLIC_KEY";
export const KEY_FILE_VARIABLE = "CONCLAVE_BACKUP_KEY_FILE";

const FOLDER = path.join(PRIVATE_FOLDER, "backup");

/** The private key that an interactive backup creates. */
export const SAVED_KEY_FILE = path.join(FOLDER, "key.txt");

/** A separate copy of the public key, so that backups continue after the private key is moved off the machine. */
const SAVED_PUBLIC_KEY_FILE = path.join(FOLDER, "public-key.txt");

const PRIVATE_KEY_PREFIX = /AGE-SECRET-KEY-/i;

/**
 * Matches X25519 and post-quantum public keys. The library can also encrypt to hardware keys, but cannot decrypt with
 * them, so such a backup could not be restored.
 */
const PUBLIC_KEY = /^age1(pq1)?[02-9ac-hj-np-z]+$/;

/** Loads the library on demand, so that the other commands do not wait for it. */
const loadAge = () => import("age-encryption");

/**
 * Returns the keys to encrypt a backup to, or `undefined` if there are none. The environment variables take precedence
 * over the keys saved in the working directory.
 * @returns {Promise<Encryption | undefined>}
 */
export async function findEncryption() {
  const given = readVariable(PUBLIC_KEY_VARIABLE);
  if (given !== undefined) return parsePublicKeys(given, PUBLIC_KEY_VARIABLE);
  const keyFile = findKeyFile();
  if (keyFile !== undefined) return parsePublicKeys((await readKeyFile(keyFile)).publicKeys.join("\n"), keyFile);
  if (!fs.existsSync(SAVED_PUBLIC_KEY_FILE)) return undefined;
  return parsePublicKeys(readText(SAVED_PUBLIC_KEY_FILE), SAVED_PUBLIC_KEY_FILE);
}

/**
 * Returns the keys to decrypt a backup with, or `undefined` if there are none.
 * @returns {Promise<Decryption | undefined>}
 */
export async function findDecryption() {
  const keyFile = findKeyFile();
  return keyFile === undefined ? undefined : { decrypter: (await readKeyFile(keyFile)).decrypter, keyFile };
}

/** Generates a key and saves it in `SAVED_KEY_FILE`, in the format of `age-keygen`. Never overwrites a private key. */
export async function createKey() {
  const age = await loadAge();
  const privateKey = await age.generateIdentity();
  const publicKey = await age.identityToRecipient(privateKey);
  createPrivateFolder(path.basename(FOLDER));
  const text = `# created: ${new Date().toISOString()}\n# public key: ${publicKey}\n${privateKey}\n`;
  fs.writeFileSync(SAVED_KEY_FILE, text, { flag: "wx", mode: 0o600, flush: true });
  writePrivately(SAVED_PUBLIC_KEY_FILE, `${publicKey}\n`);
  return parsePublicKeys(publicKey, SAVED_PUBLIC_KEY_FILE);
}

/** Treats an empty variable as unset, because that is how CI services pass a secret that does not exist. */
const readVariable = (/** @type {string} */ name) => process.env[name]?.trim() || undefined;

function findKeyFile() {
  const given = readVariable(KEY_FILE_VARIABLE);
  if (given === undefined) return fs.existsSync(SAVED_KEY_FILE) ? SAVED_KEY_FILE : undefined;
  if (PRIVATE_KEY_PREFIX.test(given))
    throw new Failure(`${KEY_FILE_VARIABLE} contains a key; save the key in a file, and set the variable to its path`);
  if (!fs.statSync(given, { throwIfNoEntry: false })?.isDirectory() && fs.existsSync(given)) return given;
  throw new Failure(`${KEY_FILE_VARIABLE} is "${given}", which is not a file`);
}

/** Splits a list of keys that are separated by whitespace or commas, ignoring comments. */
const splitKeys = (/** @type {string} */ text) => text.replace(/#.*/g, "").match(/[^\s,]+/g) ?? [];

async function readKeyFile(/** @type {string} */ file) {
  const text = readText(file, "save it as UTF-8 or, if it is itself encrypted, decrypt it with `age --decrypt` first");
  if (/^\s*(age-encryption\.org\/|-----BEGIN AGE ENCRYPTED FILE-----)/.test(text))
    throw new Failure(`the key file ${file} is itself encrypted; decrypt it with \`age --decrypt\` first`);
  if (!splitKeys(text).some((key) => PRIVATE_KEY_PREFIX.test(key)))
    throw new Failure(`${file} contains no private key; it needs a line that starts with AGE-SECRET-KEY-`);
  const age = await loadAge();
  const decrypter = new age.Decrypter();
  const publicKeys = [];
  for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
    try {
      // The keys' encoding, Bech32, ignores case, but the library accepts only the case that `age-keygen` writes.
      for (const key of splitKeys(line.toUpperCase())) {
        decrypter.addIdentity(key);
        publicKeys.push(await age.identityToRecipient(key));
      }
    } catch {
      // Expected: the library throws if the key is malformed.
      throw new Failure(`line ${index + 1} of ${file} is not a valid age private key; copy the key again`);
    }
  }
  return { decrypter, publicKeys };
}

/**
 * @param {string} text @param {string} source The variable or file that `text` came from.
 * @returns {Promise<Encryption>}
 */
async function parsePublicKeys(text, source) {
  if (PRIVATE_KEY_PREFIX.test(text))
    throw new Failure(`${source} contains a private key; use its public key, which starts with age1`);
  const publicKeys = [...new Set(splitKeys(text.toLowerCase()))];
  const invalid = new Failure(
    `${source} is not a valid public key; copy the one that \`backup\` or \`age-keygen\` printed, which starts with age1`,
  );
  if (publicKeys.length === 0 || !publicKeys.every((key) => PUBLIC_KEY.test(key))) throw invalid;
  const encrypter = new (await loadAge()).Encrypter();
  try {
    for (const key of publicKeys) encrypter.addRecipient(key);
    // Some invalid keys are only detected when they are used.
    await encrypter.encrypt("");
  } catch {
    // Expected: the library throws if a key is malformed.
    throw invalid;
  }
  return { encrypter, publicKeys };
}
