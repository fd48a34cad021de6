/**
 * Erases the position from a HEIC or AVIF file. Its Exif and XMP are *items*: the `iinf` box gives each item's type,
 * and the `iloc` box lists the *extents* in which its bytes are stored (ISO/IEC 14496-12, section 8.11).
 */
import { boxesIn, findBox } from "./boxes.js";
import { eraseEmbeddedPositions, eraseExif, eraseXmp } from "./embedded.js";
import { expect, type Region } from "./region.js";

/** The size of the version and flags with which many boxes start. */
const VERSION_BYTES = 4;

type Eraser = (item: Region) => void;

/** An Exif item starts with the distance to its TIFF header, although some writers omit that field. */
const eraseExifItem: Eraser = (item) =>
  eraseExif(/^(?:II|MM|Ex)/.test(item.text(0, 2)) ? item : item.part(4 + item.uint(0, 4)));

/** Returns the function that cleans each item of metadata, by the item's id. */
function erasersByItem(iinf: Region): Map<number, Eraser> {
  const erasers = new Map<number, Eraser>();
  for (const { body } of boxesIn(iinf.part(VERSION_BYTES + (iinf.uint(0, 1) === 0 ? 2 : 4)))) {
    const version = body.uint(0, 1);
    expect(version >= 2);
    const idBytes = version === 2 ? 2 : 4;
    const id = body.uint(VERSION_BYTES, idBytes);
    const typeAt = VERSION_BYTES + idBytes + 2;
    const type = body.text(typeAt, 4);
    if (type === "Exif") erasers.set(id, eraseExifItem);
    if (type !== "mime") continue;
    const [, contentType = "", compression] = body.text(typeAt + 4).split("\0", 3);
    expect(!compression);
    erasers.set(id, contentType.includes("xml") ? eraseXmp : eraseEmbeddedPositions);
  }
  return erasers;
}

/** Yields the extents of each of the `wanted` items. `sources` are the data that each construction method refers to. */
function* extentsByItem(
  iloc: Region,
  sources: readonly (Region | undefined)[],
  wanted: ReadonlyMap<number, Eraser>,
): Generator<[Eraser, Region[]]> {
  let at = VERSION_BYTES;
  const next = (size: number): number => {
    at += size;
    return iloc.uint(at - size, size);
  };
  const version = iloc.uint(0, 1);
  expect(version <= 2);
  const sizes = next(2);
  const offsetBytes = sizes >> 12;
  const lengthBytes = (sizes >> 8) & 15;
  const baseBytes = (sizes >> 4) & 15;
  const indexBytes = version === 0 ? 0 : sizes & 15;
  const idBytes = version === 2 ? 4 : 2;
  for (let items = next(idBytes); items > 0; items--) {
    const erase = wanted.get(next(idBytes));
    const source = sources[version === 0 ? 0 : next(2) & 15];
    const isInThisFile = next(2) === 0;
    const base = next(baseBytes);
    const extents: Region[] = [];
    for (let count = next(2); count > 0; count--) {
      next(indexBytes);
      const start = base + next(offsetBytes);
      const length = next(lengthBytes);
      if (erase === undefined) continue;
      expect(source && isInThisFile);
      // A length of 0 means all the remaining data.
      extents.push(source.part(start, length || undefined));
    }
    if (erase !== undefined && extents.length > 0) yield [erase, extents];
  }
}

/** Erases the position from the items of metadata, and returns where they are stored. */
function eraseItems(file: Region): Region[] {
  const meta = findBox(file, "meta")?.part(VERSION_BYTES);
  const iinf = meta && findBox(meta, "iinf");
  const iloc = meta && findBox(meta, "iloc");
  expect(meta && iinf && iloc);
  const items = [...extentsByItem(iloc, [file, findBox(meta, "idat")], erasersByItem(iinf))];
  for (const [erase, extents] of items) file.editJoined(extents, erase);
  return items.flatMap(([, extents]) => extents);
}

/** Erases the position from the items of `file`, and from the rest of it, which can include a motion photo's video. */
export function eraseHeifPosition(file: Region): void {
  const startOf = ({ bytes }: Region): number => bytes.byteOffset - file.bytes.byteOffset;
  let at = 0;
  for (const extent of eraseItems(file).sort((a, b) => startOf(a) - startOf(b))) {
    if (startOf(extent) > at) eraseEmbeddedPositions(file.part(at, startOf(extent) - at));
    at = Math.max(at, startOf(extent) + extent.length);
  }
  eraseEmbeddedPositions(file.part(at));
}
