/**
 * Erases the position from XMP, which is XML, by overwriting each such attribute or element with spaces. Properties are
 * recognised by their local names, because every maker has its own namespace and a file can choose any prefix.
 */
import { bytesOf, expect, type Region } from "./region.js";

/**
 * Matches the name of a property that gives a position. DJI's drones write "Longtitude" and "LRFTargetLat", and some
 * phones identify the nearest cell tower.
 */
const COORDINATE =
  /(?<![Ss]peed)[Ll]atitude|[Ll]ongt?itude|GPS(?:Coordinates|Position)|(?:L|\bl)(?:at|ong?|ng)$|^cell:(?:cgi|lac|cellid)$/;
/** Matches the name of a property that is erased together with the coordinates. */
const RELATED = /(?:^|:)gps(?!time|date|version|:)|altitude/i;
/** Matches the start of an element, or an attribute up to its opening quote. */
const PROPERTY = /<([\w.:-]+)|\s(?!xmlns)([\w.:-]+)\s*=\s*(["'])/g;
/** Matches a JPEG in Base64, such as a thumbnail or the original of a portrait with a blurred background. */
const ENCODED_JPEG = /(?<=["'>]\s{0,64})\/9j\/[\w+/=&#;\s]*/g;
const SPACE = 0x20;

/** Returns the index just after the next `text` in `xml`. */
function after(xml: string, text: string, from: number): number {
  const at = xml.indexOf(text, from);
  expect(at >= 0);
  return at + text.length;
}

/** Returns the index just after the element `name`, whose start tag is open at `from`. */
function endOfElement(xml: string, name: string, from: number): number {
  const tagEnd = after(xml, ">", from);
  return xml[tagEnd - 2] === "/" ? tagEnd : after(xml, ">", after(xml, `</${name}`, tagEnd));
}

function eraseProperties(xmp: Region, xml: string): void {
  const properties: Region[] = [];
  let hasCoordinate = false;
  let end = 0;
  for (const { 0: opening, 1: element, 2: attribute, 3: quote, index } of xml.matchAll(PROPERTY)) {
    xmp.charge(0);
    const name = element ?? attribute ?? "";
    hasCoordinate ||= COORDINATE.test(name);
    if (index < end || !(COORDINATE.test(name) || RELATED.test(name))) continue;
    const from = index + opening.length;
    end = quote === undefined ? endOfElement(xml, name, from) : after(xml, quote, from);
    properties.push(xmp.part(index, end - index));
  }
  if (hasCoordinate) for (const property of properties) property.fill(SPACE);
}

/**
 * Erases the position, if there is one, from an XMP packet. A picture in the packet is erased whole if `cleanPicture`
 * finds a position in it.
 */
export function eraseXmpPosition(xmp: Region, cleanPicture: (picture: Region) => void): void {
  const xml = xmp.text();
  // UTF-16 and UTF-32 would hide the names.
  expect(!xml.includes("<\0"));
  eraseProperties(xmp, xml);
  for (const { 0: encoded, index } of xml.matchAll(ENCODED_JPEG)) {
    const { edits } = xmp;
    const base64 = encoded.replace(/&#\w+;|[\s=]/g, "");
    cleanPicture(xmp.derive(bytesOf(atob(base64.length % 4 === 1 ? base64.slice(0, -1) : base64))));
    if (xmp.edits > edits) xmp.part(index, encoded.length).fill(SPACE);
  }
  // A position can also be part of a value, such as JSON.
  expect(!/(?<!speed)latitude/i.test(xmp.text()));
}
