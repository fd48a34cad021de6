/** Erases the position from the short MP4 video that a motion photo carries after its picture. */
import { boxesIn } from "./boxes.js";
import { bytesOf, expect, type Region } from "./region.js";

/** The boxes that lead to a movie's or a track's metadata, and to the description of a track's samples. */
const CONTAINERS = ["moov", "trak", "udta", "mdia", "minf", "stbl"];
const DEPTH_MAX = 8;
/** Matches the names under which Android, 3GPP and Apple store a position, and a position in ISO 6709 notation. */
const POSITION = /©xyz|loci|location|gps|[+-]\d\d\.\d+[+-]\d{1,3}\.\d/i;
/** Matches the description of a track whose samples can be positions. */
const POSITION_TRACK = /gpmd|camm|rtmd|location/;

/** Turns each box of metadata that has a position into padding, so that the offsets of the samples stay valid. */
export function eraseMoviePosition(parent: Region, parentType = "", depth = 0): void {
  expect(depth <= DEPTH_MAX);
  for (const { type, whole, body } of boxesIn(parent)) {
    if (CONTAINERS.includes(type)) {
      eraseMoviePosition(body, type, depth + 1);
    } else if (type === "stsd") {
      expect(!POSITION_TRACK.test(body.text()));
    } else if ((parentType === "udta" || type === "meta") && POSITION.test(whole.text())) {
      whole.write(4, bytesOf("free"));
      body.fill(0);
    }
  }
}
