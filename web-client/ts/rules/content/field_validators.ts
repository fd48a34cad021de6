/**
 * Field validators for Conclave's own data in a post, such as a file description or a context. That data is recognised
 * only if it has exactly the expected fields, because an extra field could carry text that is never displayed. Start at
 * `matchesSchema`.
 */

/** The maximum file size, in bytes (25 MiB). */
export const FILE_BYTES_MAX = 26_214_400;

/**
 * A schema for one kind of object, with a validator for each field. The validator of an absent field receives
 * `undefined`.
 */
export type Schema = Readonly<Record<string, (value: unknown) => boolean>>;

/** Returns whether `fields` matches the schema `schema`, with no unknown, missing or invalid field. */
export function matchesSchema(fields: Readonly<Record<string, unknown>>, schema: Schema): boolean {
  return (
    Object.keys(fields).every((name) => Object.hasOwn(schema, name)) &&
    Object.entries(schema).every(([name, isValid]) => isValid(fields[name]))
  );
}

/** The latest timestamp allowed in a post: the end of the year 9999. */
const TIME_MS_MAX = 253_402_300_799_999;

/** Returns whether a value is a valid timestamp for a post, in milliseconds since the epoch. */
export const isTime = (value: unknown): value is number =>
  typeof value === "number" && value >= 0 && value <= TIME_MS_MAX;

/** Creates a validator that accepts strings matching `pattern`. */
export const patternValidator =
  (pattern: RegExp) =>
  (value: unknown): boolean =>
    typeof value === "string" && pattern.test(value);

/** Returns whether a value is a SHA-256 hash in lower-case hexadecimal. */
export const isSha256 = /* @__PURE__ */ patternValidator(/^[0-9a-f]{64}$/);

/** Returns whether a value is the canonical, unpadded base64url encoding of 32 bytes. */
export const is32Bytes = /* @__PURE__ */ patternValidator(/^[\w-]{42}[AEIMQUYcgkosw048]$/);

/** Returns whether a value is a lower-case media type without parameters (RFC 6838, section 4.2). */
export const isMediaType = /* @__PURE__ */ patternValidator(
  /^[a-z0-9][a-z0-9!#$&^_.+-]{0,126}\/[a-z0-9][a-z0-9!#$&^_.+-]{0,126}$/,
);
