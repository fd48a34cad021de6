/**
 * Conclave's own data in a post, such as a file's description or a request for approval, counts only in its exact form. Otherwise an extra
 * field could carry words that no reader shows. These functions test the fields. Start at `wrongField`.
 */
import { isObject } from "./json.js";

/** The largest file, in bytes: 25 MiB. */
export const FILE_BYTES_MAX = 26_214_400;

/**
 * The largest file that a Durable Object transfers, in bytes: 8 MiB. Web Crypto takes a file only in one piece, so a transfer holds it about
 * four times, and all objects of an isolate share 128 MB.
 */
export const OBJECT_FILE_BYTES_MAX = 8_388_608;

/** Whether a field's value is valid. An absent field has the value `undefined`. */
export type Field = (value: unknown, fields: Readonly<Record<string, unknown>>) => boolean;

/** The fields of one kind of object. Make each kind a constant of its own, so that a bundler drops the unused ones. */
export type Form = Readonly<Record<string, Field>>;

/** Returns the name of the first field that is unknown, missing or invalid. A field's test may rely on the fields before it. */
export function wrongField(fields: object, form: Form): string | undefined {
  const values = fields as Readonly<Record<string, unknown>>;
  return (
    Object.keys(values).find((name) => !Object.hasOwn(form, name)) ??
    Object.keys(form).find((name) => !form[name]?.(values[name], values))
  );
}

/** Makes the test for an object of this form. */
export const has =
  (form: Form) =>
  (value: unknown): boolean =>
    isObject(value) && wrongField(value, form) === undefined;

/** Whether a value is a list of `least` to `most` items that pass `isItem`. */
export const isList = (
  value: unknown,
  least: number,
  most: number,
  isItem: (item: unknown) => boolean,
): value is string[] =>
  Array.isArray(value) && value.length >= least && value.length <= most && value.every((item) => isItem(item));

/** The end of the year 9999. */
const TIME_MS_MAX = 253_402_300_799_999;

/** Whether a value is a time that a post can name, in milliseconds since the epoch. */
export const isTime = (value: unknown): value is number =>
  typeof value === "number" && value >= 0 && value <= TIME_MS_MAX;

/** Makes the test for a text of this pattern. */
export const matching =
  (pattern: RegExp) =>
  (value: unknown): boolean =>
    typeof value === "string" && pattern.test(value);

/** Whether a value is a SHA-256 in hexadecimal. */
export const isSha256 = /* @__PURE__ */ matching(/^[0-9a-f]{64}$/);

/** Whether a value is 32 bytes in base64url, in the one way to write them. */
export const is32Bytes = /* @__PURE__ */ matching(/^[\w-]{42}[AEIMQUYcgkosw048]$/);

/** Whether a value is a media type in lower case, without parameters (RFC 6838, section 4.2). */
export const isMediaType = /* @__PURE__ */ matching(
  /^[a-z0-9][a-z0-9!#$&^_.+-]{0,126}\/[a-z0-9][a-z0-9!#$&^_.+-]{0,126}$/,
);

/** Whether a value can be the key of a request: 1 to 128 characters, none of them a control character. */
export const isKey = /* @__PURE__ */ matching(/^[^\p{Cc}\p{Cs}]{1,128}$/u);

/** What an author says about a file, wherever it is stored. */
export const FILE_FACTS: Form = {
  name: /* @__PURE__ */ matching(/^\P{Cs}{1,255}$/u),
  type: isMediaType,
  size: (value) => Number.isInteger(value) && Number(value) >= 0 && Number(value) <= FILE_BYTES_MAX,
  sha256: isSha256,
};
