/** What a device knows about each encrypted file, and how much room files may take (decision 0064). Does no I/O. */
import { TAG_BYTES } from "../../rules/content/cipher.js";
import { type FilePart, readFiles } from "../../rules/content/read.js";
import type { StorageUseEvent } from "../../rules/events.js";
import type { Address, Content, Party } from "../../rules/types.js";

/** The most that a page fetches by itself from one user, or from one agent that has no user. */
export const AUTHOR_BYTES_MAX = 256 << 20;
/** The minimum charge for a file, which bounds the number of files too. */
export const FILE_CHARGE_MIN = 64 << 10;
/** The most that a store keeps of the files that it has not sent from its outbox. */
export const DOWNLOADED_BYTES_MAX = 2 ** 31;
/** The size from which a page fetches no file while the user has asked the browser to save data. */
export const SAVE_DATA_BYTES = 1 << 20;
/** How often a file that does not match its digest is fetched. A proxy can cause a mismatch too. */
const MISMATCHES_MAX = 3;

/** Identifies a ciphertext. The length is part of the identity, because a post can declare a false one. */
export interface SealedFile {
  readonly digest: string;
  readonly length: number;
}

/** Whose budget a fetched file is charged to, and in which conversation it was found. */
export interface FileCharge {
  readonly payer: Party;
  readonly address: Address;
}

type FileState =
  /** Stored by a view's `send` at the time `at`. */
  | { readonly state: "sent"; readonly at: number }
  /** Stored by `attach` or `download`. */
  | { readonly state: "requested" }
  /** Stored by release 0.9.0 or earlier, which did not record the conversations that cite it. */
  | { readonly state: "inherited" }
  /** Fetched on arrival, or found to be missing from the deployment. */
  | ({ readonly state: "fetched" | "gone" } & FileCharge)
  | ({ readonly state: "mismatched"; readonly attempts: number } & FileCharge);

export type FileRecord = SealedFile & FileState;

export const toSealedFile = ({ digest, size }: Pick<FilePart, "digest" | "size">): SealedFile => ({
  digest,
  length: size + TAG_BYTES,
});

export const fileId = ({ digest, length }: SealedFile): string => `${digest} ${length}`;

/** Returns the files in a post's content, given as JSON. A post without files is not parsed. */
export const filesInJson = (json: string): SealedFile[] =>
  json.includes('"conclave":"file"') ? readFiles(JSON.parse(json) as Content).map(toSealedFile) : [];

/** Returns whether the device has the file's bytes. */
export const isKept = (record: FileRecord | undefined): boolean =>
  record !== undefined && record.state !== "gone" && record.state !== "mismatched";

/** Returns whether a page should still try to fetch the file. */
export const isWanted = (record: FileRecord | undefined): boolean =>
  record === undefined || (record.state === "mismatched" && record.attempts < MISMATCHES_MAX);

/** Returns how many bytes a file counts for against `DOWNLOADED_BYTES_MAX`. */
export const downloadedBytesOf = (record: FileRecord | undefined): number =>
  record && isKept(record) && record.state !== "sent" ? record.length : 0;

export const chargeOf = ({ length }: SealedFile): number => Math.max(length - TAG_BYTES, FILE_CHARGE_MIN);

/**
 * Returns whether a store that has `downloaded` bytes of files may keep `length` more. The history and the outbox share
 * the host's quota, so half of it is left to them.
 */
export function hasRoomFor(
  length: number,
  downloaded: number,
  { usage, quota }: Pick<StorageUseEvent, "usage" | "quota">,
): boolean {
  const used = Math.max(usage ?? 0, downloaded);
  return downloaded + length <= DOWNLOADED_BYTES_MAX && used + length <= (quota ?? Infinity) / 2;
}
