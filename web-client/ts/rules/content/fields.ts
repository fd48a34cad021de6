/**
 * Conclave's own data in a post, such as a file's description or a context, counts only in its exact form. Otherwise an extra
 * field could carry words that no reader shows. These functions test the fields. Start at `hasForm`.
 */

/** The largest file, in bytes: 25 MiB. */
export const FILE_BYTES_MAX = 26_214_400;

/**
 * The largest file that a Durable Object transfers, in bytes: 8 MiB. Web Crypto takes a file only in one piece, so a transfer holds it about
 * four times, and all objects of an isolate share 128 MB.
 */
export const OBJECT_FILE_BYTES_MAX = 8_388_608;

/** The test for each field of one kind of object. An absent field has the value `undefined`. */
export type Form = Readonly<Record<string, (value: unknown) => boolean>>;

/** Whether no field is unknown, missing or invalid. */
export function hasForm(fields: Readonly<Record<string, unknown>>, form: Form): boolean {
  return (
    Object.keys(fields).every((name) => Object.hasOwn(form, name)) &&
    Object.entries(form).every(([name, isValid]) => isValid(fields[name]))
  );
}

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
