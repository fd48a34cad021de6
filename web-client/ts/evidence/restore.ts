/**
 * A file that was sent by mail or saved by an editor must still verify. This is a streaming normalizer for an export. It
 * undoes what editors and mail programs do to a text file: another encoding, other line ends, and added white space. Start at `restore`.
 *
 * A line of an export is JSON without white space around it or line breaks inside, so no repair can change a signed byte. The
 * restored bytes are verified like any others.
 */
import { streamOf } from "../rules/util/blob.js";

/** A kind of damage that was undone. */
export type Repair = "encoding" | "line-ends" | "empty-lines" | "spaces";

const LINE_FEED = 0x0a;
const RETURN = 0x0d;
const UTF8_MARK = [0xef, 0xbb, 0xbf];
const UTF16_MARKS = { "utf-16le": [0xff, 0xfe], "utf-16be": [0xfe, 0xff] };

/** Far more than a valid line. A longer one is passed on as it is, and the verifier refuses it. */
const LINE_BYTES_MAX = 4 * 1024 * 1024;

const startsWith = (bytes: Uint8Array, mark: readonly number[]): boolean =>
  mark.every((byte, at) => bytes[at] === byte);
const isBlank = (byte: number | undefined): boolean => byte === 0x20 || byte === 0x09;

/** Takes a file in chunks, and returns the restored file in chunks. */
class Restorer {
  readonly repairs = new Set<Repair>();
  /** Set if the file is UTF-16, as Windows PowerShell writes it. */
  readonly #decoder: InstanceType<typeof TextDecoder> | undefined;
  /** How many bytes of a UTF-8 byte order mark are still to be skipped. */
  #markBytes: number;
  #line = new Uint8Array(0);
  /** A line feed after a carriage return ends no second line. */
  #isAfterReturn = false;

  /** `start` is the file's first bytes, at least three if it has as many. */
  constructor(start: Uint8Array) {
    const [encoding] = Object.entries(UTF16_MARKS).find(([, mark]) => startsWith(start, mark)) ?? [];
    this.#decoder = encoding === undefined ? undefined : new TextDecoder(encoding);
    this.#markBytes = startsWith(start, UTF8_MARK) ? UTF8_MARK.length : 0;
    if (encoding !== undefined || this.#markBytes > 0) this.repairs.add("encoding");
  }

  /** Returns the lines that this chunk completes. */
  *take(chunk: Uint8Array): Generator<Uint8Array> {
    const bytes = this.#decoder
      ? new TextEncoder().encode(this.#decoder.decode(chunk, { stream: true }))
      : chunk.subarray(this.#markBytes);
    this.#markBytes = Math.max(0, this.#markBytes - chunk.length);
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

  /** Returns the last line, if it had no line end. A line that was cut gets none, so that the verifier can say so. */
  *end(): Generator<Uint8Array> {
    if (this.#line.length === 0) return;
    if (isCut(this.#line)) return yield this.#takeLine();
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

/** Whether a line begins like a JSON object and is none. */
function isCut(line: Uint8Array): boolean {
  const text = new TextDecoder().decode(line).trim();
  try {
    JSON.parse(text);
    return false;
  } catch {
    // Expected: a SyntaxError, which is the answer.
    return text.startsWith("{");
  }
}

/** Enough of a file to hold the start of its first line, after any harmless damage. */
const START_BYTES = 4_096;

/** A file with the changes undone that editors and mail programs make. */
export interface RestoredFile {
  /** The first few kilobytes. */
  readonly start: string;
  /** Reads the whole file. */
  readonly read: () => ReadableStream<Uint8Array>;
  /** It fills while the file is read. */
  readonly repairs: ReadonlySet<Repair>;
}

/** Reads the start of a file, and prepares to restore the rest. */
export async function restore(file: Blob): Promise<RestoredFile> {
  const first = new Uint8Array(await file.slice(0, START_BYTES).arrayBuffer());
  const peek = new Restorer(first);
  const whole = new Restorer(first);
  const line = [...peek.take(first), ...peek.end()].at(0);
  const read = () =>
    streamOf(file).pipeThrough(
      new TransformStream<Uint8Array, Uint8Array>({
        transform(chunk, output) {
          for (const piece of whole.take(chunk)) output.enqueue(piece);
        },
        flush(output) {
          for (const piece of whole.end()) output.enqueue(piece);
        },
      }),
    );
  return { start: new TextDecoder().decode(line).trimStart(), read, repairs: whole.repairs };
}
