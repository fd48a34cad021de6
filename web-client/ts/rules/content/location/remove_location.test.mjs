// Tests that a picture's position is removed and nothing else is, and that any doubt is reported.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { crc32, deflateSync, inflateSync } from "node:zlib";
import {
  box,
  DIGITS,
  EXIF_LAYOUT,
  exif,
  exifItem,
  exifSegment,
  hasPosition,
  heif,
  ISO_6709,
  join,
  jpeg,
  LOCATED,
  mp4,
  png,
  pngChunk,
  segment,
  TAKEN,
  UNCLEANABLE,
  uint,
  VIDEO,
  webp,
  webpChunk,
  xmp,
  xmpItem,
  xmpSegment,
} from "../../../../../tests/support/located_pictures.mjs";
import { PICTURES } from "../../../../../tests/support/pictures.mjs";
import { chooseSeed, seededRandom } from "../../../../../tests/support/random.mjs";
import { removeLocation } from "./remove_location.ts";

const outcomeOf = async (file) => (await removeLocation(join(file))).outcome;

/** Returns the cleaned copy of `file`, and asserts that it has no position and that `file` is unchanged. */
async function cleaned(file) {
  const original = join(file);
  const result = await removeLocation(file);
  assert.equal(result.outcome, "removed");
  assert.deepEqual(file, original);
  assert.ok(!hasPosition(result.bytes));
  assert.equal(await outcomeOf(result.bytes), "absent");
  return Buffer.from(result.bytes);
}

/** Returns what `exif(options)` must become: its GPS directory keeps only the version and the date. */
function exifWithoutPosition(options = {}) {
  const data = exif(options);
  const entry = (index) => data.subarray(EXIF_LAYOUT.gpsAt + 2 + 12 * index).subarray(0, 12);
  const directory = join(uint(2, 2, options.isLittleEndian), entry(0), entry(5), Buffer.alloc(48));
  data.set(directory, EXIF_LAYOUT.gpsAt);
  const anglesAt = data.indexOf(TAKEN) + 20;
  return data.fill(0, anglesAt, anglesAt + 48);
}

const blank = (text) => " ".repeat(text.length);
const XMP_WITHOUT_POSITION = xmp().replace(/exif:GPSLatitude=".*?"|<exif:GPSLongitude>.*Longitude>/g, blank);
const DIGEST = "0123456789ABCDEF0123456789ABCDEF";

/** Splits `packet` into segments of extended XMP with `size` bytes each. */
function extensionSegments(packet, size) {
  return Array.from({ length: Math.ceil(packet.length / size) }, (_, index) => {
    const header = join("http://ns.adobe.com/xmp/extension/\0", DIGEST, uint(packet.length, 4), uint(index * size, 4));
    return segment(0xe1, header, packet.slice(index * size, (index + 1) * size));
  });
}

/** Returns a PNG's chunks by type, and asserts that their checksums are valid. */
function chunksOf(file) {
  const chunks = {};
  for (let at = 8; at < file.length; at += 12 + file.readUInt32BE(at)) {
    const end = at + 8 + file.readUInt32BE(at);
    assert.equal(file.readUInt32BE(end), crc32(file.subarray(at + 4, end)));
    chunks[file.toString("latin1", at + 4, at + 8)] = file.subarray(at + 8, end);
  }
  return chunks;
}

const rawProfile = (data) => `\nexif\n     ${data.length}\n${join(data).toString("hex").replace(/.{72}/g, "$&\n")}\n`;

/** Builds a file of each format from its Exif and XMP. */
const FORMATS = {
  jpeg: (data, packet) => jpeg(exifSegment(data), xmpSegment(packet)),
  png: (data, packet) => png(pngChunk("eXIf", data), pngChunk("iTXt", "XML:com.adobe.xmp\0\0\0en\0\0", packet)),
  webp: (data, packet) => webp(webpChunk("EXIF", data), webpChunk("XMP ", packet)),
  "webp with an Exif prefix": (data, packet) =>
    webp(webpChunk("EXIF", join("Exif\0\0", data)), webpChunk("XMP ", packet)),
  heic: (data, packet, layout) => heif([exifItem(data), xmpItem(packet)], layout),
  avif: (data, packet, layout) => heif([exifItem(data), xmpItem(packet)], { ...layout, brand: "avif" }),
};

describe("Exif", () => {
  test("only the position changes, in every format and both byte orders", async () => {
    for (const build of Object.values(FORMATS))
      for (const isLittleEndian of [false, true])
        assert.deepEqual(
          await cleaned(build(exif({ isLittleEndian }), xmp())),
          build(exifWithoutPosition({ isLittleEndian }), XMP_WITHOUT_POSITION),
        );
  });

  test("a GPS directory that is empty or has only zeros is not a position", async () => {
    for (const build of Object.values(FORMATS))
      for (const position of ["empty", "zero"])
        assert.equal(await outcomeOf(build(exif({ position }), xmp('exif:GPSVersionID="2.2"', ""))), "absent");
  });

  test("a position is removed in every format if the first directory does not follow the header", async () => {
    const data = exif({ thumbnail: exif().subarray(8, EXIF_LAYOUT.gpsAt) });
    data.writeUInt32BE(exif().length, 4);
    for (const build of Object.values(FORMATS)) await cleaned(build(data, ""));
    await cleaned(png(pngChunk("tEXt", "Raw profile type exif\0", rawProfile(data))));
  });

  test("a position is removed if only the Exif directory or the next directory links to it", async () => {
    const { gpsLinkAt, gpsAt } = EXIF_LAYOUT;
    const end = uint(exif().length, 4);
    const gpsLink = exif().subarray(gpsLinkAt, gpsLinkAt + 12);
    for (const links of [join(uint(0x8769, 2), uint(4, 2), uint(1, 4), end, uint(0, 4)), join(Buffer.alloc(12), end)]) {
      const data = exif({ thumbnail: join(uint(1, 2), gpsLink) });
      data.set(links, gpsAt - links.length);
      await cleaned(jpeg(exifSegment(data)));
    }
  });

  test("coordinates beyond the end of the data are not read as zeros", async () => {
    assert.equal(await outcomeOf(jpeg(exifSegment(exif().subarray(0, exif().indexOf(TAKEN))))), "unknown");
  });

  test("the outcome is unknown for an invalid byte order", async () => {
    assert.equal(await outcomeOf(jpeg(exifSegment(join("XX", exif({ position: "empty" }).subarray(2))))), "unknown");
  });

  test("the outcome is unknown for a directory of more than 1,000 entries", async () => {
    const directory = (count) => join("MM\0*", uint(8, 4), uint(count, 2), Buffer.alloc(12 * count + 4));
    assert.equal(await outcomeOf(jpeg(exifSegment(directory(1_000)))), "absent");
    assert.equal(await outcomeOf(jpeg(exifSegment(directory(1_001)))), "unknown");
  });

  test("a dangling or circular link to the next directory is ignored", async () => {
    for (const link of [8, 60_000]) {
      const data = exif();
      data.writeUInt32BE(link, EXIF_LAYOUT.gpsAt - 4);
      await cleaned(jpeg(exifSegment(data)));
    }
  });

  test("the outcome is unknown if a directory or a coordinate is out of range or shares other data", async () => {
    const latitudeAt = EXIF_LAYOUT.gpsAt + 2 + 2 * 12 + 8;
    for (const [at, offset] of [
      [4, 60_000],
      [EXIF_LAYOUT.gpsLinkAt + 8, 60_000],
      [latitudeAt, 60_000],
      [latitudeAt, exif().indexOf(TAKEN)],
    ]) {
      const data = exif();
      data.writeUInt32BE(offset, at);
      assert.equal(await outcomeOf(jpeg(exifSegment(data))), "unknown", `${at}: ${offset}`);
    }
  });
});

describe("XMP", () => {
  test("coordinates are erased under any prefix, as attributes or as elements", async () => {
    const names = [
      "e:GPSLatitude",
      "drone-dji:GpsLongtitude",
      "drone-dji:LRFTargetLat",
      "geo:long",
      "cell:cgi",
      "GPSLatitude",
    ];
    for (const name of names) {
      const attribute = `${name} = '${DIGITS}' drone-dji:AbsoluteAltitude="${DIGITS}" e:GPSAreaInformation="${DIGITS}"`;
      const element = `<${name} a="b"><rdf:value>${DIGITS}</rdf:value></${name} ><${name} rdf:value="${DIGITS}"/>`;
      const inPlace = (text) => `<Iptc4xmpExt:LocationCreated>${text}</Iptc4xmpExt:LocationCreated>`;
      assert.deepEqual(
        await cleaned(jpeg(xmpSegment(xmp(attribute, inPlace(element))))),
        jpeg(xmpSegment(xmp(blank(attribute), inPlace(blank(element))))),
      );
    }
  });

  test("coordinates are erased in every format, whichever prefix the RDF namespace has", async () => {
    for (const build of Object.values(FORMATS))
      await cleaned(build(exif({ position: "empty" }), xmp().replaceAll("rdf:", "r:")));
  });

  test("an altitude without coordinates is not a position", async () => {
    assert.equal(await outcomeOf(jpeg(xmpSegment(xmp('exif:GPSAltitude="35/1"', "")))), "absent");
  });

  test("the time, namespaces and similar names stay", async () => {
    const kept = 'xmlns:gps="urn:a" gps:Other="1" exif:GPSTimeStamp="2026" exifEX:ISOSpeedLatitudeyyy="1" a:Flat="1"';
    assert.ok((await cleaned(jpeg(xmpSegment(xmp(kept))))).includes(kept));
  });

  test("extended XMP is cleaned across its segments in any order, and loses its digest", async () => {
    const main = xmpSegment(xmp(`xmpNote:HasExtendedXMP="${DIGEST}"`, ""));
    const file = await cleaned(jpeg(main, ...extensionSegments(xmp(), 13).reverse()));
    const expected = jpeg(main, ...extensionSegments(XMP_WITHOUT_POSITION, 13).reverse());
    assert.equal(file.toString("latin1"), expected.toString("latin1").replaceAll(DIGEST, "0".repeat(32)));
  });

  test("a picture in Base64 is erased only if it has a position", async () => {
    const withPicture = (data) => jpeg(xmpSegment(xmp(`GImage:Data="${data}"`, "")));
    const encoded = LOCATED.jpeg.toString("base64").replace(/.{72}/g, "$&&#xA;");
    assert.deepEqual(await cleaned(withPicture(encoded)), withPicture(blank(encoded)));
    assert.equal(await outcomeOf(withPicture(PICTURES.jpeg.toString("base64"))), "absent");
  });

  test("the outcome is unknown for UTF-16, an unclosed element, or a position inside a value", async () => {
    for (const packet of [
      Buffer.from(xmp(), "utf16le"),
      xmp("", "<exif:GPSLongitude>2"),
      xmp(`a:b='{"latitude":48}'`, ""),
    ])
      assert.equal(await outcomeOf(jpeg(xmpSegment(packet))), "unknown");
  });
});

describe("what a file carries besides its main picture", () => {
  test("a thumbnail, a gain map and a picture in a maker's trailer are cleaned", async () => {
    const clean = FORMATS.jpeg(exifWithoutPosition(), XMP_WITHOUT_POSITION);
    for (const build of [
      (inner) => jpeg(exifSegment(exif({ position: "empty", thumbnail: inner }))),
      (inner) => heif([exifItem(exif({ position: "empty", thumbnail: inner }))], { pieces: 7 }),
      (inner) => join(jpeg(segment(0xe2, "MPF\0MM\0*", uint(8, 4), Buffer.alloc(6))), inner, inner),
      ...[jpeg(), png(), webp(), heif([])].map((file) => (inner) => join(file, "DualShot_1", inner, "SEFHSEFT")),
    ])
      assert.deepEqual(await cleaned(build(LOCATED.jpeg)), build(clean));
  });

  test("a picture in an unknown chunk or item is cleaned", async () => {
    await cleaned(png(pngChunk("prVw", LOCATED.jpeg)));
    await cleaned(webp(webpChunk("PRVW", LOCATED.jpeg)));
    await cleaned(heif([{ type: "jpeg", data: LOCATED.jpeg }, xmpItem("")]));
  });

  test("the pixels of a PNG or a WebP are not mistaken for metadata", async () => {
    for (const file of [png(pngChunk("IDAT", "latitude")), png(pngChunk("fdAT", "latitude"))])
      assert.equal(await outcomeOf(file), "absent");
    assert.equal(await outcomeOf(webp(webpChunk("ALPH", "latitude"))), "absent");
  });

  test("bytes that only start like metadata are ignored", async () => {
    for (const start of ["II*\0", "<rdf", "moov", "FLIR\0", segment(0xe1, "FLIRT"), segment(0xe1, "Exifs")])
      assert.equal(await outcomeOf(join(jpeg(), start, "x".repeat(20))), "absent", String(start));
  });

  test("metadata is found at any offset, after a near miss, and in a file's last bytes", async () => {
    for (const gap of ["", "\0", "\0\0", "Ex", "Lat", "http", "lati\0"]) {
      for (const trailer of [exif(), exif({ isLittleEndian: true }), xmp(), xmpSegment(xmp()), VIDEO])
        await cleaned(join(jpeg(), gap, trailer));
      for (const word of ["latitude", "Latitude", "LATITUDE"])
        assert.equal(await outcomeOf(join(jpeg(), gap, word)), "unknown");
      assert.equal(await outcomeOf(join(jpeg(), gap, "Exif\0")), "absent");
    }
  });

  test("Exif and XMP in Photoshop's resources, and XMP in a GIF, are cleaned", async () => {
    await cleaned(jpeg(segment(0xed, "Photoshop 3.0\x008BIM\x04\x22", exif(), "8BIM\x04\x24", xmp())));
    await cleaned(join(PICTURES.gif.subarray(0, -1), "!\xff\x0bXMP DataXMP", xmp(), ";"));
  });

  test("a motion photo's video loses its position, and keeps its size and other metadata", async () => {
    const padding = (other) => box("free", Buffer.alloc(other.length - 8));
    const keys = box("meta", box("keys", "com.apple.quicktime.location.ISO6709"), box("ilst", ISO_6709));
    for (const [position, wrap] of [
      [box("\xa9xyz", ISO_6709), (inner) => box("udta", box("smta", "model"), inner)],
      [box("loci", uint(DIGITS, 4)), (inner) => box("trak", box("udta", inner))],
      [keys, (inner) => inner],
    ])
      for (const build of [(video) => join(jpeg(), video), (video) => join(heif([]), box("mpvd", video))])
        assert.deepEqual(await cleaned(build(mp4(wrap(position)))), build(mp4(wrap(padding(position)))));
    assert.equal(await outcomeOf(join(jpeg(), mp4(box("meta", box("keys", "com.android.version"))))), "absent");
  });

  test("a video's position is removed from a box with a 64-bit size", async () => {
    const position = box("\xa9xyz", ISO_6709);
    await cleaned(join(jpeg(), mp4(join(uint(1, 4), "udta", uint(16 + position.length, 8), position))));
  });

  test("a video's sample tables are not mistaken for a position", async () => {
    assert.equal(await outcomeOf(join(jpeg(), mp4(box("stbl", box("stsz", "gps"))))), "absent");
  });

  test("the outcome is unknown for a video whose boxes are nested too deeply", async () => {
    const nested = Array(9)
      .fill("trak")
      .reduce((inner, type) => box(type, inner), "");
    assert.equal(await outcomeOf(join(jpeg(), mp4(nested))), "unknown");
  });

  test("the outcome is unknown for a track of positions, a truncated video and makers' own records", async () => {
    const track = ["stsd", "stbl", "minf", "mdia", "trak"].reduce((inner, type) => box(type, inner), box("camm"));
    for (const trailer of [
      mp4(track),
      VIDEO.subarray(0, -1),
      '{"latitude":48.85}',
      "GPSLatitude 48",
      segment(0xe1, "FLIR\0\x01\0\0"),
    ])
      assert.equal(await outcomeOf(join(jpeg(), trailer)), "unknown");
  });
});

describe("PNG text", () => {
  test("compressed XMP and raw profiles are cleaned, with valid checksums and the same pixels", async () => {
    const app1 = (data) => rawProfile(join("Exif\0\0", data));
    for (const [type, header, before, after] of [
      ["iTXt", "XML:com.adobe.xmp\0\x01\0\0\0", xmp(), XMP_WITHOUT_POSITION],
      ["zTXt", "XML:com.adobe.xmp\0\0", xmp(), XMP_WITHOUT_POSITION],
      ["zTXt", "Raw profile type exif\0\0", app1(exif()), app1(exifWithoutPosition())],
      ["zTXt", "Raw profile type xmp\0\0", rawProfile(xmp()), rawProfile(XMP_WITHOUT_POSITION)],
    ]) {
      const chunks = chunksOf(await cleaned(png(pngChunk(type, header, deflateSync(before)))));
      assert.equal(inflateSync(chunks[type].subarray(header.length)).toString(), after);
      assert.deepEqual(chunks.IDAT, chunksOf(PICTURES.png).IDAT);
    }
    const withProfile = (data) => png(pngChunk("tEXt", "Raw profile type APP1\0", app1(data)));
    assert.deepEqual(await cleaned(withProfile(exif())), withProfile(exifWithoutPosition()));
  });

  test("an ordinary comment is not a position", async () => {
    assert.equal(await outcomeOf(png(pngChunk("tEXt", "Comment\0A day out"))), "absent");
  });

  test("a chunk that is one coordinate is removed", async () => {
    assert.deepEqual(await cleaned(png(pngChunk("tEXt", `exif:GPSLatitude\0${DIGITS}/1`))), PICTURES.png);
  });

  test("the outcome is unknown for text that is corrupt or expands too far, and for compressed Exif", async () => {
    for (const chunk of [
      pngChunk("zTXt", "Comment\0\0not deflate"),
      pngChunk("zTXt", "Comment\0\0", deflateSync(Buffer.alloc(20 << 20))),
      pngChunk("zxIf", deflateSync(exif())),
    ])
      assert.equal(await outcomeOf(png(chunk)), "unknown");
  });
});

test("the outcome is unknown for a HEIC item that is compressed or outside the file", async () => {
  const compressed = heif([{ type: "mime\0application/rdf+xml\0deflate", data: deflateSync(xmp()) }]);
  const outside = join(LOCATED.heic.subarray(0, -4), uint(1e6, 4));
  for (const file of [compressed, outside]) assert.equal(await outcomeOf(file), "unknown");
});

for (const [problem, type, offset, value] of [
  ["has an unsupported version of item locations", "iloc", 4, 3],
  ["has an unsupported version of item entries", "infe", 4, 1],
  ["keeps an item in another file", "iloc", 17, 1],
])
  test(`the outcome is unknown for a HEIC that ${problem}`, async () => {
    const file = heif([xmpItem(xmp("", ""))]);
    assert.equal(await outcomeOf(file), "absent");
    file[file.indexOf(type) + offset] = value;
    assert.equal(await outcomeOf(file), "unknown");
  });

test("videos and pictures in other formats are unknown, and other files have no position", async () => {
  const transportStream = "G\0".padEnd(188, "\xff").repeat(3);
  const others = ["\0\0\0\x0cJXL \r\n", "\x1aE\xdf\xa3", "RIFF\0\0\0\0AVI ", "IIU\0", box("wide"), transportStream];
  for (const file of [VIDEO, UNCLEANABLE, exif({ isLittleEndian: true }), ...others])
    assert.equal(await outcomeOf(file), "unknown");
  const texts = ["", "%PDF-1.7", "The free latitude", "G".repeat(600), "IIRO wrote"];
  for (const file of [...Object.values(PICTURES), ...texts, box("ftyp", "M4A "), "RIFF\0\0\0\0WAVE"])
    assert.equal(await outcomeOf(file), "absent");
});

test("a file whose items all claim the same bytes exceeds the budget", async () => {
  const file = heif([xmpItem(" ".repeat(60_000))], { pieces: 2_000 });
  for (let at = file.length - 8 * 2_000; at < file.length; at += 8) file.set(join(uint(0, 4), uint(60_000, 4)), at);
  assert.equal(await outcomeOf(file), "unknown");
});

describe("random files", () => {
  const random = seededRandom(chooseSeed());
  const pick = (choices) => choices[random(choices.length)];

  test("any combination of format, layout and trailer loses exactly its position", async () => {
    for (let round = 0; round < 200; round++) {
      const build = pick(Object.values(FORMATS));
      const version = random(3);
      const layout = {
        version,
        fieldBytes: pick([4, 8]),
        pieces: 1 + random(9),
        inMeta: version > 0 && random(2) === 0,
      };
      const options = {
        isLittleEndian: random(2) === 0,
        thumbnail: Buffer.from(Array.from({ length: random(300) }, () => random(256))),
      };
      const hasTrailer = random(2) === 0;
      const file = (data, packet) => join(build(data, packet, layout), hasTrailer ? FORMATS.jpeg(data, packet) : "");
      assert.deepEqual(
        await cleaned(file(exif(options), xmp())),
        file(exifWithoutPosition(options), XMP_WITHOUT_POSITION),
      );
    }
  });

  test("a truncated file keeps no position unless its outcome is unknown, and a corrupt one never throws", async () => {
    const files = [...Object.values(LOCATED), join(jpeg(), VIDEO)];
    for (let round = 0; round < 1_000; round++) {
      const file = join(pick(files));
      const truncated = file.subarray(0, random(file.length));
      const { outcome, bytes = truncated } = await removeLocation(truncated);
      assert.ok(outcome === "unknown" || !hasPosition(bytes));
      for (let count = 1 + random(4); count > 0; count--) file[random(file.length)] = pick([0, 1, 255, random(256)]);
      await removeLocation(file);
    }
  });
});
