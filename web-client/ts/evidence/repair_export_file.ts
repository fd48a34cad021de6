/**
 * A streaming normaliser for exports, so that a file still verifies after being emailed or saved by an editor. It
 * undoes the changes that such programs make to a text file: a different encoding, different line endings and added
 * whitespace. Start at `repairFile`.
 *
 * Each line of an export is JSON with no surrounding whitespace and no line breaks inside it, so a repair can never
 * change a signed byte. The restored bytes are verified like any others.
 */
import { getBOMEncoding } from "../hosts/text_decoding.js";
import { blobToStream } from "../rules/util/blob.js";

/** A kind of harmless damage to an export that was repaired before verification. */
export type RepairKind = "encoding" | "line-ends" | "empty-lines" | "spaces";

const LINE_FEED = 0x0a;
const RETURN = 0x0d;
const BOM_BYTES_MAX = 3;

/**
 * The limit on a file's padding, counted in blank lines and in spaces around lines: `base` in total, plus `perLine` for
 * each line with content so far. It bounds the time that a file can waste, without limiting the size of an export.
 */
export const PADDING_MAX = { base: 65_536, perLine: 64 };

/** The error with which a repaired file's stream fails if the damage is not harmless. */
export class UnrepairableFileError extends Error {
  readonly problem: "malformed" | "padded";

  constructor(problem: UnrepairableFileError["problem"]) {
    super(`the file is ${problem}`);
    this.problem = problem;
  }
}

/**
 * The limit on buffering a line, far above the length of any valid line. A longer line is passed through unchanged, and
 * the verifier rejects it.
 */
const LINE_BYTES_MAX = 4 * 1024 * 1024;

const isBlank = (byte: number | undefined): boolean => byte === 0x20 || byte === 0x09;

/** Repairs a file's encoding, line endings and whitespace, one chunk at a time. */
class FileRepairer {
  readonly repairs = new Set<RepairKind>();
  /**
   * The decoder for a file with a byte order mark. `decodeText` cannot be used, because it needs the whole file in
   * memory. Any other file is UTF-8, which the verifier validates itself.
   */
  readonly #decoder: InstanceType<typeof TextDecoder> | undefined;
  /** The amount of padding that the rest of the file can still have. */
  #paddingLeft = PADDING_MAX.base;
  #line = new Uint8Array(0);
  /** Whether the previous byte was a carriage return, so that CRLF counts as a single line ending. */
  #isAfterReturn = false;

  /** `encoding` is the encoding that the file's byte order mark names, if it has one. */
  constructor(encoding: string | null) {
    if (encoding === null) return;
    this.#decoder = new TextDecoder(encoding, { fatal: true });
    this.repairs.add("encoding");
  }

  /** Consumes a chunk, and yields the repaired lines that it completes. */
  *pushChunk(chunk: Uint8Array): Generator<Uint8Array> {
    const bytes = this.#toUtf8(chunk);
    let start = 0;
    for (let at = 0; at < bytes.length; at += 1) {
      const byte = bytes[at];
      if (byte === RETURN) this.repairs.add("line-ends");
      if (byte === RETURN || byte === LINE_FEED) {
        this.#append(bytes.subarray(start, at));
        start = at + 1;
        if (byte === RETURN || !this.#isAfterReturn) yield* this.#endLine();
      }
      this.#isAfterReturn = byte === RETURN;
    }
    this.#append(bytes.subarray(start));
    if (this.#line.length > LINE_BYTES_MAX) yield this.#takeLine();
  }

  /**
   * Yields the last line if it was unterminated, and adds the missing line ending. A truncated line is left
   * unterminated, so that the verifier can report the file as cut short.
   */
  *end(): Generator<Uint8Array> {
    if (this.#line.length === 0) return;
    if (looksTruncated(this.#line)) return yield this.#takeLine();
    this.repairs.add("line-ends");
    yield* this.#endLine();
  }

  #toUtf8(chunk: Uint8Array): Uint8Array {
    if (this.#decoder === undefined) return chunk;
    try {
      return new TextEncoder().encode(this.#decoder.decode(chunk, { stream: true }));
    } catch {
      // Expected: a TypeError, which means that the bytes are invalid in this encoding.
      throw new UnrepairableFileError("malformed");
    }
  }

  *#endLine(): Generator<Uint8Array> {
    const line = this.#takeLine();
    let start = 0;
    let end = line.length;
    while (start < end && isBlank(line[start])) start += 1;
    while (start < end && isBlank(line[end - 1])) end -= 1;
    this.#paddingLeft += start === end ? -1 : PADDING_MAX.perLine;
    this.#paddingLeft -= line.length - (end - start);
    if (this.#paddingLeft < 0) throw new UnrepairableFileError("padded");
    if (start === end) return void this.repairs.add("empty-lines");
    if (end - start < line.length) this.repairs.add("spaces");
    yield line.subarray(start, end);
    yield Uint8Array.of(LINE_FEED);
  }

  #append(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    const line = new Uint8Array(this.#line.length + bytes.length);
    line.set(this.#line);
    line.set(bytes, this.#line.length);
    this.#line = line;
  }

  #takeLine(): Uint8Array {
    const line = this.#line;
    this.#line = new Uint8Array(0);
    return line;
  }
}

/** Returns whether a line looks truncated: it starts like a JSON object but does not parse. */
function looksTruncated(line: Uint8Array): boolean {
  const text = new TextDecoder().decode(line).trim();
  try {
    JSON.parse(text);
    return false;
  } catch {
    // Expected: a SyntaxError, which means that the line is not valid JSON.
    return text.startsWith("{");
  }
}

/** A file from which the changes made by editors and mail programs are being removed. */
export interface RepairedFile {
  /** The restored bytes. The stream can fail with an `UnrepairableFileError`. */
  readonly stream: ReadableStream<Uint8Array>;
  /** The kinds of damage repaired so far. The set grows as the file is read. */
  readonly repairs: ReadonlySet<RepairKind>;
}

/** Starts restoring a file. */
export async function repairFile(file: Blob): Promise<RepairedFile> {
  const repairer = new FileRepairer(getBOMEncoding(await file.slice(0, BOM_BYTES_MAX).arrayBuffer()));
  const stream = blobToStream(file).pipeThrough(
    new TransformStream<Uint8Array, Uint8Array>({
      transform(chunk, output) {
        for (const piece of repairer.pushChunk(chunk)) output.enqueue(piece);
      },
      flush(output) {
        for (const piece of repairer.end()) output.enqueue(piece);
      },
    }),
  );
  return { stream, repairs: repairer.repairs };
}

/** How much of a file `readFirstLine` reads: enough for the start of a line after the maximum padding, in UTF-16. */
const START_BYTES = 5 * PADDING_MAX.base;

/**
 * Returns a file's first line after repair, which may be truncated.
 *
 * @throws `UnrepairableFileError`
 */
export async function readFirstLine(file: Blob): Promise<string> {
  const start = new Uint8Array(await file.slice(0, START_BYTES).arrayBuffer());
  const repairer = new FileRepairer(getBOMEncoding(start));
  for (const line of repairer.pushChunk(start)) return new TextDecoder().decode(line);
  const [unterminated] = repairer.end();
  return new TextDecoder().decode(unterminated).trimStart();
}
