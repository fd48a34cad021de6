/**
 * Gives the parsers in this folder checked access to a file's bytes. A file's offsets can point anywhere, including
 * back at data that was already read, so every access is checked against its region and charged to one budget.
 */

/** The budget, in bytes processed, is this multiple of the file's size plus `BUDGET_BASE`. */
const BUDGET_PER_BYTE = 8;
const BUDGET_BASE = 64 << 20;
/** What any access costs, in addition to the bytes that it processes. */
const ACCESS_COST = 128;

/** The state that all regions of one file share. */
interface Ledger {
  budget: number;
  edits: number;
}

/** Throws unless `condition` holds. `removeLocation` reports any exception as the outcome `unknown`. */
export function expect(condition: unknown): asserts condition {
  if (!condition) throw new RangeError("The file is damaged, too complex, or has a position that cannot be removed");
}

/** Returns the bytes of a string whose characters are all below U+0100. */
export function bytesOf(text: string): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

/** Returns a copy of `parts`, one after another. */
export function concatenate(parts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

const LATIN_1 = /* @__PURE__ */ new TextDecoder("latin1");

/** A range of bytes that can be read and overwritten. Methods throw if they leave the range or exceed the budget. */
export class Region {
  /** The bytes, which are shared with the enclosing region. */
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly #ledger: Ledger;

  constructor(
    bytes: Uint8Array<ArrayBuffer>,
    ledger: Ledger = { budget: BUDGET_BASE + BUDGET_PER_BYTE * bytes.length, edits: 0 },
  ) {
    this.bytes = bytes;
    this.#ledger = ledger;
  }

  /** The number of bytes. */
  get length(): number {
    return this.bytes.length;
  }

  /** How many writes there have been to any region of the file. */
  get edits(): number {
    return this.#ledger.edits;
  }

  /** Charges the budget for processing `length` bytes. */
  charge(length: number): void {
    this.#ledger.budget -= ACCESS_COST + length;
    expect(this.#ledger.budget >= 0);
  }

  /** Returns `length` bytes from `start`, or all the rest. */
  part(start: number, length = this.length - start): Region {
    expect(start >= 0 && length >= 0 && start + length <= this.length);
    return this.derive(this.bytes.subarray(start, start + length));
  }

  /** Returns a region for bytes that were decoded from this file, with the same budget. */
  derive(bytes: Uint8Array<ArrayBuffer>): Region {
    this.charge(0);
    return new Region(bytes, this.#ledger);
  }

  /** Reads an unsigned integer of `size` bytes. */
  uint(at: number, size: number, isLittleEndian = false): number {
    expect(at >= 0 && at + size <= this.length);
    this.charge(0);
    let value = 0;
    for (let index = 0; index < size; index++)
      value = value * 256 + (this.bytes[at + (isLittleEndian ? size - 1 - index : index)] ?? 0);
    return value;
  }

  /** Reads up to `length` bytes as one character each, so that an index into the text is also an offset. */
  text(start = 0, length = this.length): string {
    const bytes = this.bytes.subarray(Math.max(start, 0), Math.max(start + length, 0));
    this.charge(bytes.length);
    return LATIN_1.decode(bytes);
  }

  /** Overwrites the bytes from `at`. */
  write(at: number, bytes: ArrayLike<number>): void {
    this.charge(bytes.length);
    this.bytes.set(bytes, at);
    this.#ledger.edits += 1;
  }

  /** Overwrites every byte. */
  fill(byte: number): void {
    this.charge(this.length);
    this.bytes.fill(byte);
    this.#ledger.edits += 1;
  }

  /** Lets `edit` change data that is stored in several `pieces` as if it were contiguous. Returns whether it did. */
  editJoined(pieces: readonly Region[], edit: (whole: Region) => void): boolean {
    for (const piece of pieces) this.charge(piece.length);
    const whole = this.derive(concatenate(pieces.map(({ bytes }) => bytes)));
    const { edits } = this;
    edit(whole);
    if (this.edits === edits) return false;
    let at = 0;
    for (const piece of pieces) {
      piece.write(0, whole.part(at, piece.length).bytes);
      at += piece.length;
    }
    return true;
  }
}
