/**
 * Protobuf encoding and decoding with validation, plus helpers that convert individual fields.
 *
 * `@bufbuild/protobuf` trusts its input: it encodes an untyped caller's `"5"` or `[]` as a number, and decodes a field
 * without checking its wire type. {@link encode} and {@link decode} therefore validate first.
 */
import { describeError } from "../../rules/util/foreign_error.js";
import { isBytes, typeTag } from "../../rules/util/type_guards.js";
import { isWellFormed } from "../../rules/util/unicode.js";
import {
  BinaryReader,
  create,
  type DescField,
  type DescMessage,
  type DescMethod,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  ScalarType,
  toBinary,
  WireType,
} from "./protobuf.js";

/** The error thrown when bytes are not a valid protobuf message. */
export class WireError extends Error {
  override readonly name = "WireError";
}

const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Returns the HTTP path of an RPC. */
export const rpcPath = ({ parent, name }: DescMethod): string => `/${parent.typeName}/${name}`;

/** Encodes a message. Throws if encoding would silently change the value of a field. */
export function encode<Schema extends DescMessage>(schema: Schema, fields: MessageInitShape<Schema>): Uint8Array {
  return toBinary(schema, create(schema, validateFields(schema, fields) as MessageInitShape<Schema>));
}

/** A validated message and its encoded length in bytes. */
export interface SizedMessage<Schema extends DescMessage> {
  readonly message: MessageInitShape<Schema>;
  readonly length: number;
}

/**
 * Validates, copies and measures a message that will be sent later, so that the caller is free to modify the original.
 * Throws the same errors as {@link encode}.
 */
export function toSizedMessage<Schema extends DescMessage>(
  schema: Schema,
  fields: MessageInitShape<Schema>,
): SizedMessage<Schema> {
  const message = validateFields(schema, fields, true) as MessageInitShape<Schema>;
  return { message, length: toBinary(schema, create(schema, message)).length };
}

function validateFields(schema: DescMessage, fields: unknown, copiesBytes = false): object {
  // A promise or a `Map` has none of the schema's fields, so it would silently be encoded as an empty message.
  if (typeTag(fields) !== "Object") throw new TypeError(`expected a plain object, got ${typeTag(fields)}`);
  const checked: Record<string, unknown> = {};
  for (const field of schema.fields) {
    const { localName } = field.oneof ?? field;
    const content = (fields as Record<string, unknown>)[localName];
    if (content === undefined || content === null) continue;
    const check = (value: unknown) => validateValue(field, value, copiesBytes);
    if (field.oneof === undefined) {
      checked[localName] = field.fieldKind === "list" ? (content as unknown[]).map(check) : check(content);
    } else {
      const chosen = content as { case: string; value: unknown };
      if (chosen.case === field.localName) checked[localName] = { case: chosen.case, value: check(chosen.value) };
    }
  }
  return checked;
}

function validateValue({ message, scalar }: DescField, value: unknown, copiesBytes: boolean): unknown {
  if (message !== undefined) return validateFields(message, value, copiesBytes);
  switch (scalar) {
    case ScalarType.BOOL:
      if (typeof value !== "boolean") throw new TypeError("expected a boolean");
      return value;
    case ScalarType.STRING:
      if (typeof value !== "string") throw new TypeError("expected a string");
      if (!isWellFormed(value)) throw new TypeError("a string must be well-formed Unicode");
      return value;
    case ScalarType.BYTES:
      if (!isBytes(value)) throw new TypeError("expected a Uint8Array");
      // Always copy an empty byte array, because the protobuf library omits an empty field from the encoding only if
      // the array was created in this JavaScript realm.
      return copiesBytes || value.length === 0 ? new Uint8Array(value) : value;
    default:
      // The library checks the range.
      if (typeof value !== "number" && typeof value !== "bigint") throw new TypeError("expected a number or a bigint");
      return value;
  }
}

/**
 * Decodes a message, skipping unknown fields. The resulting byte fields are views into `bytes`.
 *
 * @throws {@link WireError}
 */
export function decode<Schema extends DescMessage>(schema: Schema, bytes: Uint8Array): MessageShape<Schema> {
  try {
    validateWireFormat(schema, new BinaryReader(bytes), bytes.length);
    return fromBinary(schema, bytes, { readUnknownFields: false });
  } catch (cause) {
    throw new WireError(describeError(cause), { cause });
  }
}

/** A cache of each schema's fields, indexed by field number. */
const byNumber = new Map<DescMessage, DescField[]>();

/** Checks that each field has its declared wire type and does not extend past the end of its message. */
function validateWireFormat(schema: DescMessage, reader: BinaryReader, end: number): void {
  let fields = byNumber.get(schema);
  if (fields === undefined) {
    byNumber.set(schema, (fields = []));
    for (const field of schema.fields) fields[field.number] = field;
  }
  while (reader.pos < end) {
    const [number, type] = reader.tag();
    const field = fields[number];
    if (field === undefined ? type === WireType.StartGroup : type !== expectedWireType(field))
      throw new Error(`field ${number} has the wrong wire type`);
    if (type === WireType.Varint) reader.uint32();
    else if (type !== WireType.LengthDelimited) reader.skip(type);
    else {
      const fieldEnd = Number(reader.uint64()) + reader.pos;
      if (field?.message !== undefined) validateWireFormat(field.message, reader, fieldEnd);
      reader.pos = fieldEnd;
    }
    if (reader.pos > end) throw new Error(`field ${number} is truncated`);
  }
}

/**
 * Returns the wire type expected for a field. Maps, repeated numbers and fixed-width numbers are not handled, because
 * no message in `proto/` uses them.
 */
function expectedWireType({ message, scalar }: DescField): WireType {
  const hasLength = message !== undefined || scalar === ScalarType.STRING || scalar === ScalarType.BYTES;
  return hasLength ? WireType.LengthDelimited : WireType.Varint;
}

/** A message's fields, without the `$`-prefixed properties that the protobuf library adds. */
type MessageFields<T> = { [Name in keyof T as Exclude<Name, `$${string}`>]: Exclude<T[Name], undefined> };

/**
 * Returns the fields that are set in a decoded message. Byte fields are copied, because a view would keep the whole
 * response in memory.
 */
export function definedFields<T extends object>(message: T): MessageFields<T> {
  const fields: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(message)) {
    if (name !== "$typeName" && value !== undefined) fields[name] = isBytes(value) ? new Uint8Array(value) : value;
  }
  return fields as MessageFields<T>;
}

/**
 * Converts a `bigint` to a `number`.
 *
 * @throws {@link WireError} if the value is negative, or too large to represent exactly.
 */
export function toSafeInteger(value: bigint): number {
  if (value < 0n || value > Number.MAX_SAFE_INTEGER) throw new WireError("a number is outside the range 0 to 2^53 - 1");
  return Number(value);
}

/**
 * Decodes UTF-8 text.
 *
 * @throws {@link WireError} if the bytes are not valid UTF-8.
 */
export function decodeUtf8(bytes: Uint8Array): string {
  try {
    return UTF8.decode(bytes);
  } catch (cause) {
    throw new WireError("a string is not valid UTF-8", { cause });
  }
}

/** An enum generated from a protobuf definition. */
type ProtobufEnum = Readonly<Record<string, number>>;

/** The name of an enum value as the public API spells it: `TOO_LARGE` becomes `"too-large"`. */
type KebabCase<Name> = Name extends `${infer First}_${infer Rest}`
  ? `${Lowercase<First>}-${KebabCase<Rest>}`
  : Lowercase<Name & string>;

const toKebabCase = (name: string): string => name.toLowerCase().replaceAll("_", "-");

/** Returns the API name of an enum value, or its number if this release does not recognise it. */
export function enumName<E extends ProtobufEnum>(values: E, number: number): KebabCase<keyof E> | number {
  const name = Object.keys(values).find((known) => values[known] === number);
  return name === undefined ? number : (toKebabCase(name) as KebabCase<keyof E>);
}

/** Returns the number of an enum value: the inverse of {@link enumName}. `undefined` maps to 0. */
export function enumNumber<E extends ProtobufEnum>(
  values: E,
  given: KebabCase<keyof E> | number | undefined,
): E[keyof E] {
  const value = given ?? 0;
  const number =
    typeof value === "number" ? value : Object.entries(values).find(([name]) => toKebabCase(name) === value)?.[1];
  if (number === undefined || number < 0) throw new TypeError(`unknown enum value "${String(value)}"`);
  return number as E[keyof E];
}
