/** What a question shows to the other side: its text, its input and its files. A key stands for exactly one subject. */
import { encodeContent } from "../api/content.js";
import { isEqual } from "../api/ask/schema.js";
import { isKey, readFiles } from "../content/read.js";
import { SendError } from "../errors.js";
import { sha256 } from "../files/cipher.js";
import { bytesOf, labelOf } from "../files/files.js";
import { isBlob } from "../util/kinds.js";
import { questionContent } from "./format.js";
/** The wasm module checks these too, but a request may be stored days before it has a device to go to. */
const CONTENT_MAX = { bytes: 32_768, depth: 64 };
/** Room for a context with all its fields. */
const CONTEXT_BYTES = 200;
const depthOf = (value) =>
  typeof value === "object" && value !== null ? 1 + Math.max(0, ...Object.values(value).map(depthOf)) : 0;
/** @throws {@link SendError} `invalid-key` */
export function parseKey(key) {
  if (typeof key === "string" && isKey(key)) return key;
  throw new SendError("invalid-key", "a question's key has 1 to 128 characters, and no control character");
}
export class Subject {
  text;
  input;
  #blobs;
  /**
   * Copies `input`, so that a later change by the caller is not sent.
   *
   * @throws {@link SendError} `invalid-options`, or `content-invalid` if a question with this form could not be signed.
   */
  constructor(text, input, blobs = [], form) {
    if (typeof text !== "string" || text === "") throw new SendError("content-invalid", "a question needs a text");
    if (!Array.isArray(blobs) || !blobs.every(isBlob))
      throw new SendError("invalid-options", "`files` is not a list of files: use `new File([bytes], name)`");
    const [digits, longest] = ["0".repeat(64), Number.MAX_SAFE_INTEGER];
    const files = blobs.map((blob) => ({
      ...labelOf(blob),
      size: blob.size,
      sha256: digits,
      digest: digits,
      key: digits,
    }));
    const draft = { ...form, input: input, deadline: longest };
    const json = encodeContent(questionContent(text, files, draft, { at: 0, after: null }));
    const parts = JSON.parse(json);
    if (new TextEncoder().encode(json).length + CONTEXT_BYTES > CONTENT_MAX.bytes)
      throw new SendError("content-invalid", "the text and the input may have 32 KB together: send more as a file");
    if (depthOf(parts) > CONTENT_MAX.depth) throw new SendError("content-invalid", "the input is nested too deeply");
    this.text = text;
    this.input = parts.at(-2)?.value.input;
    this.#blobs = [...blobs];
  }
  get hasFiles() {
    return this.#blobs.length > 0;
  }
  /** Uploads the files. */
  async attach(endpoint, signal) {
    return readFiles(await Promise.all(this.#blobs.map((blob) => endpoint.attach(blob, { signal }))));
  }
  /**
   * Each upload has its own secret and place. So files are compared by what the person gets: name, type and bytes.
   *
   * @throws {@link SendError} `idempotency-conflict` if `earlier` is another subject.
   */
  async requireSame(earlier) {
    if (earlier.text !== this.text) throw conflict("another text");
    if (!isEqual(earlier.input, this.input)) throw conflict("another input");
    const files = [];
    for (const blob of this.#blobs) files.push({ ...labelOf(blob), sha256: await sha256(await bytesOf(blob)) });
    const labels = earlier.files.map(({ name, type, sha256 }) => ({ name, type, sha256 }));
    if (!isEqual(labels, files)) throw conflict("other files");
  }
}
export const conflict = (what) =>
  new SendError("idempotency-conflict", `this key was used with ${what}: a new question needs a new key`);
