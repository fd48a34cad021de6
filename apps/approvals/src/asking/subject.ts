/**
 * What a person approves must be fixed before it is signed, and the same at every repeat of the call. `Subject` validates a request's text,
 * JSON input and files, and uploads the files. When a caller repeats an idempotency key, `requireSame` checks that they are the same as the
 * first time.
 */
import { ConclaveError, type Content, type FilePart, type JsonValue, readFiles } from "@conclave/client";
import {
  bytesOf,
  CONTENT_BYTES_MAX,
  encodeContent,
  type ExtendedEndpoint,
  invalidOptions,
  isBlob,
  isEqual,
  isKey,
  labelOf,
  sha256,
} from "@conclave/client/extension";
import { partOf } from "../statements/rules/format.js";

/** The wasm module checks these too, but a request may be stored days before it has a device to go to. */
const CONTENT_MAX = { bytes: CONTENT_BYTES_MAX, depth: 64 };

/** Room for a context with all its fields. */
const CONTEXT_BYTES = 200;

/** A subject as it was signed or stored. */
interface SubjectFields {
  readonly text: string;
  readonly input: JsonValue;
  readonly files: readonly FilePart[];
}

const depthOf = (value: unknown): number =>
  typeof value === "object" && value !== null ? 1 + Math.max(0, ...Object.values(value).map(depthOf)) : 0;

/** @throws {@link ConclaveError} `invalid-options` */
export function parseKey(key: unknown): string {
  if (typeof key === "string" && isKey(key)) return key;
  const tooLong = typeof key === "string" && key.length > 128;
  const advice = tooLong ? `; this one has ${key.length}, so use your own shorter id, or its SHA-256` : "";
  throw invalidOptions(`a key has 1 to 128 characters, and no control character${advice}`);
}

/** @throws {@link ConclaveError} `content-invalid` if no post could have this content, with any context. */
export function requireFits(content: Content): void {
  if (new TextEncoder().encode(encodeContent(content)).length + CONTEXT_BYTES > CONTENT_MAX.bytes)
    throw new ConclaveError("content-invalid", "the text and the input may have 30 KB together: send more as a file");
  if (depthOf(content) > CONTENT_MAX.depth)
    throw new ConclaveError("content-invalid", "the input is nested too deeply");
}

export class Subject {
  readonly text: string;
  /** `null` if there is none. */
  readonly input: JsonValue;
  readonly #blobs: readonly Blob[];

  /**
   * Copies `input`, so that a later change by the caller is not sent.
   *
   * @throws {@link ConclaveError} `invalid-options`, or `content-invalid` if no request could have it.
   */
  constructor(text: unknown, input: unknown = null, blobs: unknown = []) {
    if (typeof text !== "string" || text === "") throw new ConclaveError("content-invalid", "a request needs a text");
    if (!Array.isArray(blobs) || !blobs.every(isBlob))
      throw invalidOptions("`files` is not a list of files: use `new File([bytes], name)`");
    const digits = "0".repeat(64);
    const files = blobs.map((blob) => ({
      ...labelOf(blob),
      size: blob.size,
      sha256: digits,
      digest: digits,
      key: digits,
    }));
    // This refuses most requests that are too large before their files are uploaded. Only the signed request has the exact size.
    requireFits([partOf("approval", { text, input, files })]);
    this.text = text;
    this.input = (JSON.parse(encodeContent([{ input }])) as [SubjectFields])[0].input;
    this.#blobs = [...blobs];
  }

  /** Uploads the files. */
  async attach(endpoint: ExtendedEndpoint, signal: AbortSignal | undefined): Promise<FilePart[]> {
    return readFiles(await Promise.all(this.#blobs.map((blob) => endpoint.attach(blob, { signal }))));
  }

  /**
   * Each upload has its own key and address. So files are compared by what the person gets: name, type and bytes.
   *
   * @throws {@link ConclaveError} `idempotency-conflict` if `earlier` is another subject.
   */
  async requireSame(earlier: SubjectFields): Promise<void> {
    if (earlier.text !== this.text) throw conflict("another text");
    if (!isEqual(earlier.input, this.input)) throw conflict("another input");
    const files = [];
    for (const blob of this.#blobs) files.push({ ...labelOf(blob), sha256: await sha256(await bytesOf(blob)) });
    const labels = earlier.files.map(({ name, type, sha256 }) => ({ name, type, sha256 }));
    if (!isEqual(labels, files)) throw conflict("other files");
  }
}

export const conflict = (what: string): ConclaveError =>
  new ConclaveError("idempotency-conflict", `this key was used with ${what}: a new request needs a new key`);
