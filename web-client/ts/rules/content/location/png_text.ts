/** Removes the position from a PNG's text chunks, which can hold XMP or Exif, compressed or in hexadecimal. */
import { eraseEmbeddedPositions, eraseExif, eraseXmp } from "./embedded.js";
import { bytesOf, concatenate, expect, type Region } from "./region.js";

/** What decompressing a chunk costs in addition to its bytes. It allows a small file about 500 such chunks. */
const STREAM_COST = 128 << 10;
/** What each decompressed byte costs. With the parsing that follows, it allows a small file about 10 MiB of text. */
const INFLATED_BYTE_COST = 4;
/** Compressed data is decoded in slices of this size, because each can expand a thousandfold before it is counted. */
const SLICE_BYTES = 4 << 10;
const KEYWORD_BYTES_MAX = 79;
/** Matches the keywords under which ImageMagick copies single properties, such as "exif:GPSLatitude". */
const POSITION_KEYWORD = /gps(?!time|date|version|info)|(?<!speed)latitude|longt?itude/i;

/** Passes `data` through `stream`, and charges the budget for the output. */
async function transform(data: Region, stream: GenericTransformStream): Promise<Region> {
  data.charge(STREAM_COST);
  let at = 0;
  const input = new ReadableStream<Uint8Array>({
    pull(controller) {
      if (at < data.length) controller.enqueue(data.bytes.subarray(at, at + SLICE_BYTES));
      else controller.close();
      at += SLICE_BYTES;
    },
  });
  const output: Uint8Array[] = [];
  const write = (bytes: Uint8Array): void => {
    data.charge(INFLATED_BYTE_COST * bytes.length);
    output.push(bytes);
  };
  await input.pipeThrough(stream).pipeTo(new WritableStream({ write }));
  return data.derive(concatenate(output));
}

/** Cleans one of ImageMagick's raw profiles, which is a line each for its name and size, and then hexadecimal. */
function eraseRawProfile(text: Region): void {
  const header = /^\n.*\n *\d+\n/.exec(text.text(0, 200))?.[0];
  expect(header);
  const digits = text.part(header.length).bytes;
  const places = new Uint32Array(digits.length);
  const bytes = new Uint8Array(digits.length);
  let count = 0;
  text.charge(INFLATED_BYTE_COST * digits.length);
  digits.forEach((digit, at) => {
    if (digit <= 0x20) return;
    bytes[count >> 1] = ((bytes[count >> 1] ?? 0) << 4) | ((digit & 15) + (digit > 0x39 ? 9 : 0));
    places[count++] = at;
  });

  const profile = text.derive(bytes.subarray(0, count >> 1));
  const { edits } = text;
  if (/^(?:Exif|II\*|MM.\*)/.test(profile.text(0, 4))) eraseExif(profile);
  else eraseEmbeddedPositions(profile);
  if (text.edits === edits) return;
  const hexadecimal = bytesOf("0123456789abcdef");
  places.subarray(0, count).forEach((at, index) => {
    digits[at] = hexadecimal[((bytes[index >> 1] ?? 0) >> (index % 2 === 0 ? 4 : 0)) & 15] ?? 0;
  });
}

/** Returns where the text starts in a chunk whose keyword ends before `at`, and whether it is compressed. */
function textLayout(type: string, body: Region, at: number): { start: number; isCompressed: boolean } {
  if (type === "tEXt") return { start: at, isCompressed: false };
  if (type === "zTXt") return { start: at + 1, isCompressed: true };
  // An iTXt chunk has a compression flag and method, a language and a translated keyword.
  const languageEnd = body.bytes.indexOf(0, at + 2);
  const keywordEnd = body.bytes.indexOf(0, languageEnd + 1);
  expect(languageEnd >= 0 && keywordEnd >= 0);
  return { start: keywordEnd + 1, isCompressed: body.uint(at, 1) !== 0 };
}

/** Returns the body of a tEXt, zTXt or iTXt chunk without a position, or `undefined` to remove the whole chunk. */
export async function cleanTextChunk(type: string, body: Region): Promise<Region | undefined> {
  const [keyword = ""] = body.text(0, KEYWORD_BYTES_MAX).split("\0", 1);
  if (POSITION_KEYWORD.test(keyword)) {
    body.fill(0);
    return undefined;
  }
  const { start, isCompressed } = textLayout(type, body, keyword.length + 1);
  const text = isCompressed ? await transform(body.part(start), new DecompressionStream("deflate")) : body.part(start);
  const { edits } = body;
  if (keyword === "XML:com.adobe.xmp") eraseXmp(text);
  else if (keyword.startsWith("Raw profile type")) eraseRawProfile(text);
  else eraseEmbeddedPositions(text);
  if (!isCompressed || body.edits === edits) return body;
  const compressed = await transform(text, new CompressionStream("deflate"));
  return body.derive(concatenate([body.part(0, start).bytes, compressed.bytes]));
}
