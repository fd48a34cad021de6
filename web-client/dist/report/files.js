/**
 * Compares the files that a reader supplies with those that the posts name. Start at `matchFiles`.
 *
 * Only hashes count. A file's name and type are its author's words, so no sentence here quotes them.
 */
import { safeFileName } from "../content/file_name.js";
import { markedJson } from "../content/hidden.js";
import { FILE_BYTES_MAX, readFiles } from "../content/read.js";
import { encrypt, sha256 } from "../files/cipher.js";
/** One line of a post can make the check encrypt 25 MiB. So a supplied file is encrypted with only this many keys. */
const KEYS_PER_FILE_MAX = 32;
/** How many files of each status a finding lists. The page also shows each below its message. */
const LISTED_MAX = 20;
/** A supplied file, which is in memory only while it is hashed or encrypted. */
class Candidate {
  index;
  #file;
  /** The digest of its ciphertext, by key. */
  #digests = new Map();
  constructor(file, index) {
    this.#file = file;
    this.index = index;
  }
  get label() {
    const { name } = this.#file;
    return typeof name === "string" ? markedJson(safeFileName(name)) : `number ${this.index + 1}`;
  }
  /** `undefined` if no post can name a file of this size. */
  async hash() {
    return this.#file.size > FILE_BYTES_MAX ? undefined : sha256(await this.#bytes());
  }
  /** Compares the rest of a part that has this file's hash. Encryption has no randomness but the key, so it can be repeated. */
  async compare({ size, key, digest, name }) {
    const supplied = `the supplied file ${this.label}`;
    if (!this.#digests.has(key)) {
      if (this.#digests.size >= KEYS_PER_FILE_MAX)
        return { status: "unchecked", text: `Not checked, because too many messages name ${supplied}.` };
      this.#digests.set(key, await sha256(await encrypt(key, await this.#bytes())));
    }
    if (size !== this.#file.size || this.#digests.get(key) !== digest)
      return {
        status: "conflicts",
        text: `The members could not download it, although it has the hash of ${supplied}.`,
      };
    const renamed =
      this.#file.name === undefined || this.#file.name === name ? "" : " The message gives it another name.";
    return { status: "matches", text: `It is exactly ${supplied}.${renamed}` };
  }
  async #bytes() {
    return new Uint8Array(await this.#file.arrayBuffer());
  }
}
/** Yields every file that the posts name, as not supplied. */
function* namedFiles(posts) {
  for (const { position, content } of posts) {
    for (const [index, part] of readFiles(content).entries()) {
      const { sha256 } = part;
      const text = `It was not supplied. Its SHA-256 is ${sha256}.`;
      yield [
        { message: position + 1, number: index + 1, sha256, status: "not-supplied", supplied: undefined, text },
        part,
      ];
    }
  }
}
/** The matching for a reader who has supplied nothing. */
export const withoutFiles = (posts) => ({
  files: Array.from(namedFiles(posts), ([reported]) => reported),
  strays: [],
});
/** @throws the signal's reason, or the error of a file that cannot be read. */
export async function matchFiles(posts, supplied, signal) {
  const named = [...namedFiles(posts)];
  const wanted = new Set(named.map(([{ sha256 }]) => sha256));
  const [byHash, strays] = [new Map(), []];
  for (const candidate of supplied.map((file, index) => new Candidate(file, index))) {
    signal?.throwIfAborted();
    const hash = await candidate.hash();
    if (!wanted.has(hash)) strays.push(candidate.label);
    else if (!byHash.has(hash)) byHash.set(hash, candidate);
  }
  const files = [];
  for (const [reported, part] of named) {
    signal?.throwIfAborted();
    const candidate = byHash.get(part.sha256);
    files.push({ ...reported, ...(await candidate?.compare(part)), supplied: candidate?.index });
  }
  return { files, strays };
}
/** A report on a conversation must not lend its green to a contract that nobody has compared. */
export function filesFinding({ files, strays }) {
  if (files.length + strays.length === 0) return [];
  const having = (status) => files.filter((file) => file.status === status);
  const [conflicts, matches] = [having("conflicts"), having("matches")];
  const details = [
    ...strays.map((label) => `No message names this supplied file. It is another file, or it was changed: ${label}.`),
    ...[conflicts, matches, having("unchecked"), having("not-supplied")].flatMap((group) => [
      ...group.slice(0, LISTED_MAX).map(({ message, number, text }) => `Message ${message}, file ${number}: ${text}`),
      ...(group.length > LISTED_MAX ? [`The same holds for ${group.length - LISTED_MAX} more.`] : []),
    ]),
    "A match proves which file the author named. It does not prove that anybody opened it, or that its name and type are true.",
  ];
  const asked = { topic: "files", question: "Are these the attached files?", details };
  if (strays.length > 0) {
    const which = strays.length === 1 ? "a supplied file is" : `${strays.length} supplied files are`;
    return [{ ...asked, support: "none", answer: `No, ${which} in no message` }];
  }
  if (conflicts.length > 0)
    return [{ ...asked, support: "none", answer: "A message names a file that it did not send" }];
  if (matches.length === files.length) return [{ ...asked, support: "full", answer: "Yes" }];
  return [
    { ...asked, support: "partial", answer: `Not checked for ${files.length - matches.length} of ${files.length}` },
  ];
}
