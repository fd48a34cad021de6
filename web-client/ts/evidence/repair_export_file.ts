/**
 * A streaming normaliser for exports, so that a file still verifies after being emailed or saved by an editor. It
 * undoes the changes that such programs make to a text file: a different encoding, different line endings and added
 * whitespace. Start at `repairFile`.
 *
 * Each line of an export is JSON with no surrounding whitespace and no line breaks inside it, so a repair can never
 * change a signed byte. The restored bytes are verified like any others.
 */
import { blobToStream } from "../rules/util/blob.js";

/** A kind of harmless damage to an export that was repaired before verification. */
export type RepairKind = "encoding" | "line-ends" | "empty-lines" | "spaces";

const LINE_FEED = 0x0a;
const RETURN = 0x0d;
const UTF8_BOM = [0xef, 0xbb, 0xbf];
const UTF16_BOMS = { "utf-16le": [0xff, 0xfe], "utf-16be": [0xfe, 0xff] };

/**
 * The limit on buffering a line, far above the length of any valid line. A longer line is passed through unchanged, and
 * the verifier rejects it.
 */
const LINE_BYTES_MAX = 4 * 1024 * 1024;

const startsWith = (bytes: Uint8Array, mark: readonly number[]): boolean =>
  mark.every((byte, at) => bytes[at] === byte);
const isBlank = (byte: number | undefined): boolean => byte === 0x20 || byte === 0x09;

/** Repairs a file's encoding, line endings and whitespace, one chunk at a time. */
class FileRepairer {
  readonly repairs = new Set<RepairKind>();
  /** The decoder for a UTF-16 file, such as Windows PowerShell writes. `undefined` for UTF-8. */
  readonly #decoder: InstanceType<typeof TextDecoder> | undefined;
  /** How many bytes of a UTF-8 byte order mark are still to be skipped. */
  #bomBytes: number;
  #line = new Uint8Array(0);
  /** Whether the previous byte was a carriage return, so that CRLF counts as a single line ending. */
  #isAfterReturn = false;

  /**
   * `start` is the start of the file, used to detect a byte order mark. It must be at least three bytes long, unless
   * the file is shorter.
   */
  constructor(start: Uint8Array) {
    const [encoding] = Object.entries(UTF16_BOMS).find(([, mark]) => startsWith(start, mark)) ?? [];
    this.#decoder = encoding === undefined ? undefined : new TextDecoder(encoding);
    this.#bomBytes = startsWith(start, UTF8_BOM) ? UTF8_BOM.length : 0;
    if (encoding !== undefined || this.#bomBytes > 0) this.repairs.add("encoding");
  }

  /** Consumes a chunk, and yields the repaired lines that it completes. */
  *pushChunk(chunk: Uint8Array): Generator<Uint8Array> {
    const bytes = this.#decoder
      ? new TextEncoder().encode(this.#decoder.decode(chunk, { stream: true }))
      : chunk.subarray(this.#bomBytes);
    this.#bomBytes = Math.max(0, this.#bomBytes - chunk.length);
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

  *#endLine(): Generator<Uint8Array> {
    const line = this.#takeLine();
    let start = 0;
    let end = line.length;
    while (start < end && isBlank(line[start])) start += 1;
    while (start < end && isBlank(line[end - 1])) end -= 1;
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

/**
 * The number of bytes to read in order to obtain the start of a file's first line, allowing for any harmless damage.
 */
const START_BYTES = 4_096;

/** A file from which the changes made by editors and mail programs have been removed. */
export interface RepairedFile {
  /** The file's first line, truncated to a few kilobytes. */
  readonly start: string;
  /** Returns a stream of the whole restored file. */
  readonly read: () => ReadableStream<Uint8Array>;
  /** The kinds of damage repaired so far. The set grows as the file is read. */
  readonly repairs: ReadonlySet<RepairKind>;
}

/** Reads the start of a file, and prepares to restore the rest. */
export async function repairFile(file: Blob): Promise<RepairedFile> {
  const first = new Uint8Array(await file.slice(0, START_BYTES).arrayBuffer());
  const peek = new FileRepairer(first);
  const whole = new FileRepairer(first);
  const line = [...peek.pushChunk(first), ...peek.end()].at(0);
  const read = () =>
    blobToStream(file).pipeThrough(
      new TransformStream<Uint8Array, Uint8Array>({
        transform(chunk, output) {
          for (const piece of whole.pushChunk(chunk)) output.enqueue(piece);
        },
        flush(output) {
          for (const piece of whole.end()) output.enqueue(piece);
        },
      }),
    );
  return { start: new TextDecoder().decode(line).trimStart(), read, repairs: whole.repairs };
}
