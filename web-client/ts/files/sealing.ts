/**
 * Turns a file into a ciphertext and a content part, and back. Web Crypto can block its thread for the whole of a file,
 * so a page has the store owner, which is usually a worker, do this for large ones.
 */
import { decrypt, encrypt, newKey, sha256 } from "../rules/content/cipher.js";
import { fileMetadata, readBlobBytes, UNKNOWN_TYPE } from "../rules/content/file_metadata.js";
import { type FilePart, readFiles } from "../rules/content/read.js";
import { ConclaveError, invalidOptionsError } from "../rules/errors.js";
import type { ContentPart } from "../rules/types.js";
import type { Bytes } from "../rules/util/bytes.js";
import type { FileStore } from "./file_store.js";
import { type SealedFile, toSealedFile } from "./rules/file_records.js";

/**
 * Matches the media types that cannot run scripts when opened from a `blob:` URL. Such a script would run in the app's
 * origin, which holds the agent's key.
 */
const PASSIVE_TYPE =
  /^(?:image\/(?:avif|gif|jpeg|png|webp)|(?:audio|video)\/(?:aac|flac|mp4|mpeg|ogg|quicktime|wav|webm)|text\/plain|application\/pdf)$/;

/**
 * Returns a safe media type for a downloaded blob. Plain text is labelled as UTF-8, because a post specifies no charset
 * and a browser would otherwise use its locale's legacy encoding.
 */
const safeBlobType = (type: string): string =>
  type === "text/plain" ? "text/plain;charset=utf-8" : PASSIVE_TYPE.test(type) ? type : UNKNOWN_TYPE;

export const toContentPart = ({ name, type, size, sha256, digest, key }: FilePart): ContentPart => ({
  type: "data",
  value: { conclave: "file", name, type, size, sha256, digest, key },
});

/** Encrypts a file, and returns the result together with the content part that refers to it. */
export async function seal(
  blob: Blob,
  givenName?: string,
): Promise<{ part: ContentPart; file: SealedFile; sealed: Bytes }> {
  const { name, type } = fileMetadata(blob, givenName);
  const key = newKey();
  // One step at a time, and the plaintext goes first, because each step copies its input.
  const encryptPlain = async (plain: Bytes) => [await sha256(plain), plain.length, await encrypt(key, plain)] as const;
  const [plainHash, size, sealed] = await encryptPlain(await readBlobBytes(blob));
  const digest = await sha256(sealed);
  const part = toContentPart({ name, type, size, sha256: plainHash, digest, key });
  if (readFiles([part]).length === 0)
    throw invalidOptionsError("`name` must be well-formed Unicode, 1 to 255 characters long");
  return { part, file: { digest, length: sealed.length }, sealed };
}

/** Encrypts a file and stores it for the outbox to upload. Returns the content part that refers to it. */
export async function sealAndStore(files: FileStore, blob: Blob, name?: string): Promise<ContentPart> {
  const { part, file, sealed } = await seal(blob, name);
  await files.write({ ...file, state: "sent", at: Date.now() }, sealed);
  return part;
}

export async function matchesDigest(bytes: Bytes, { digest, length }: SealedFile): Promise<boolean> {
  return bytes.length === length && (await sha256(bytes)) === digest;
}

/** Decrypts a ciphertext that matches its digest, and verifies the result. */
export async function unseal(sealed: Bytes, part: FilePart): Promise<Blob> {
  const plain = await decrypt(part.key, sealed);
  // A ciphertext can be valid under two different keys, so only the plaintext hash proves that all members get the same
  // file.
  if (plain === undefined || (await sha256(plain)) !== part.sha256)
    throw new ConclaveError("invalid-file", "the author uploaded a file that does not match the post");
  return new Blob([plain], { type: safeBlobType(part.type) });
}

/** Returns a stored file, or `undefined` if the device has no intact copy. `onFailure` gets a database's error. */
export async function unsealStored(
  files: FileStore,
  part: FilePart,
  onFailure: (error: unknown) => undefined,
): Promise<Blob | undefined> {
  const file = toSealedFile(part);
  const sealed = await files.read(file).catch(onFailure);
  return sealed && (await matchesDigest(sealed, file)) ? unseal(sealed, part) : undefined;
}
