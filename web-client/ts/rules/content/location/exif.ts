/**
 * Erases the position from Exif data, which has the structure of a TIFF file: directories of 12-byte entries, each
 * with a value or the offset of one. Nothing outside the GPS directory moves, because makers' notes contain offsets
 * that only their makers understand.
 */
import { concatenate, expect, type Region } from "./region.js";

const ENTRY_BYTES = 12;
/** A larger count means that the offset does not point at a directory. */
const ENTRIES_MAX = 1_000;
/** The size of one value of each TIFF type. */
const TYPE_BYTES = [0, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8, 4];
const RATIONAL_TYPES = [5, 10];
const EXIF_DIRECTORY = 0x8769;
const GPS_DIRECTORY = 0x8825;
/** The GPS tags that stay: the version, the time and the date. */
const KEPT_TAGS = [0, 7, 29];
/** The GPS tags that give a place: the camera's and the destination's coordinates, and the name of the area. */
const PLACE_TAGS = [2, 4, 20, 22, 28];

interface Span {
  readonly start: number;
  readonly length: number;
}

interface Entry {
  readonly at: number;
  readonly tag: number;
  readonly type: number;
  readonly value: Span;
}

interface Directory extends Span {
  readonly entries: readonly Entry[];
}

type Read = (at: number, size: number) => number;

/** Returns the directory at `start`, without its link to the next one, or `undefined` if none fits there. */
function readDirectory(tiff: Region, read: Read, start: number): Directory | undefined {
  if (start < 8 || start + 2 > tiff.length) return undefined;
  const count = read(start, 2);
  const length = 2 + count * ENTRY_BYTES;
  if (count > ENTRIES_MAX || start + length > tiff.length) return undefined;
  const entries = Array.from({ length: count }, (_, index) => {
    const at = start + 2 + index * ENTRY_BYTES;
    const type = read(at + 2, 2);
    const size = (TYPE_BYTES[type] ?? 0) * read(at + 4, 4);
    return { at, tag: read(at, 2), type, value: { start: size > 4 ? read(at + 8, 4) : at + 8, length: size } };
  });
  return { start, length, entries };
}

/** Returns whether an entry gives a place. A phone without a fix, or without permission, writes zeros instead. */
function givesPlace(tiff: Region, read: Read, { tag, type, value }: Entry): boolean {
  if (!PLACE_TAGS.includes(tag)) return false;
  expect(TYPE_BYTES[type]);
  const isRational = RATIONAL_TYPES.includes(type);
  for (let at = 0; at < value.length; at += isRational ? 8 : 1)
    if (isRational ? read(value.start + at, 4) : tiff.uint(value.start + at, 1)) return true;
  return false;
}

/** Erases the entries of `gps` and their values. Throws if that would also change any of the `others` spans. */
function eraseEntries(tiff: Region, gps: Directory, others: readonly Span[], isLittleEndian: boolean): void {
  const kept = gps.entries.filter(({ tag }) => KEPT_TAGS.includes(tag));
  const erased = [gps, ...gps.entries.filter((entry) => !kept.includes(entry)).map(({ value }) => value)];
  const table = concatenate(kept.map(({ at }) => tiff.part(at, ENTRY_BYTES).bytes));
  for (const { start, length } of erased) {
    tiff.charge(16 * others.length);
    expect(
      !others.some((other) => Math.max(start, other.start) < Math.min(start + length, other.start + other.length)),
    );
    tiff.part(start, length).fill(0);
  }
  const count = [kept.length >> 8, kept.length & 0xff];
  tiff.write(gps.start, isLittleEndian ? count.reverse() : count);
  // The zeros that follow the shorter table say that there is no next directory.
  tiff.write(gps.start + 2, table);
}

/** Erases the position, if there is one, from Exif data that starts with its TIFF header or with "Exif". */
export function eraseExifPosition(exif: Region): void {
  const tiff = exif.text(0, 4) === "Exif" ? exif.part(6) : exif;
  const byteOrder = tiff.text(0, 2);
  expect(byteOrder === "II" || byteOrder === "MM");
  const read: Read = (at, size) => tiff.uint(at, size, byteOrder === "II");

  const offsets = new Set([read(4, 4)]);
  const gpsOffsets = new Set<number>();
  const others: Span[] = [];
  // The loop also visits the offsets that it adds, once each.
  for (const offset of offsets) {
    const directory = readDirectory(tiff, read, offset);
    // Editors often leave a dangling link to a thumbnail's directory, so only the first directory is required.
    expect(directory ?? offsets.size > 1);
    if (directory === undefined) continue;
    others.push(directory);
    for (const { at, tag, value } of directory.entries) {
      if (tag === EXIF_DIRECTORY) offsets.add(read(at + 8, 4));
      if (tag === GPS_DIRECTORY) gpsOffsets.add(read(at + 8, 4));
      if (value.start + value.length <= tiff.length) others.push(value);
    }
    const link = offset + directory.length;
    if (link + 4 <= tiff.length) offsets.add(read(link, 4));
  }

  gpsOffsets.delete(0);
  for (const offset of gpsOffsets) {
    const gps = readDirectory(tiff, read, offset);
    expect(gps);
    if (gps.entries.some((entry) => givesPlace(tiff, read, entry))) eraseEntries(tiff, gps, others, byteOrder === "II");
  }
}
