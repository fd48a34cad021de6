/**
 * A library for Protocol Buffers would enlarge every app's download. This encodes and decodes only the subset that the backend uses,
 * driven by tables that describe each message.
 *
 * Any bytes decode to a message or throw a {@link WireError}. Unknown fields are skipped.
 * `tests/clients/client_wire.test.mjs` checks every table against the `.proto` files.
 */
import { isBytes } from "../../rules/util/kinds.js";

/** The bytes are not a valid message. */
export class WireError extends Error {
  override readonly name = "WireError";
}

/** A scalar type. `hex` is bytes as lowercase hexadecimal text; `safe` is a uint64 that fits a `number`. */
export type Scalar = "uint32" | "uint64" | "safe" | "bool" | "string" | "bytes" | "hex";

/** An enum's names, indexed by number. A value without a name decodes to its number. */
export interface Enum {
  readonly names: readonly (string | undefined)[];
}

/** A wrapper message with one field. Callers see only the field's value. */
export interface Only {
  readonly only: Scalar;
}

/** A field's type. */
export type Kind = Scalar | Enum | Only | Table | Union;

/** A field's number, type and rule. An absent `optional` field gets no default value. */
export type Field = readonly [number: number, kind: Kind, rule?: "optional" | "repeated" | "required"];

/** A message's fields, by property name. */
export interface Table {
  readonly fields: Readonly<Record<string, Field>>;
}

/**
 * A `oneof`, distinguished by `kind`. Each case's `path` lists the nested field numbers that lead to it. A scalar case
 * is stored in the property named by `as`.
 */
export interface Union {
  readonly cases: Readonly<Record<string, Case>>;
}

export interface Case {
  readonly path: readonly number[];
  readonly holds: Table | Union | Scalar;
  readonly as?: string;
}

type Value = Record<string, unknown>;

const VARINT = 0;
const FIXED64 = 1;
const DELIMITED = 2;
const FIXED32 = 5;
const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));
const UTF8 = { write: new TextEncoder(), read: new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }) };

const isUnion = (kind: object): kind is Union => "cases" in kind;

/** Encodes a message. Writes fields in table order and omits default values. */
export function encode(kind: Table | Union, value: unknown): Uint8Array {
  const out = new Writer();
  writeMessage(out, kind, value as Value);
  return out.bytes();
}

/**
 * Decodes a message.
 *
 * @throws {@link WireError}
 */
export function decode(kind: Table | Union, bytes: Uint8Array): unknown {
  return isUnion(kind) ? readUnion(casesOf(kind), bytes) : readTable(kind, bytes);
}

function writeMessage(out: Writer, kind: Table | Union, value: Value): void {
  // A promise or a `Map` has none of the fields, so it would be written as an empty message.
  const tag = Object.prototype.toString.call(value);
  if (tag !== "[object Object]") throw new TypeError(`${tag} is not an object with fields`);
  if (!isUnion(kind)) {
    for (const [property, [number, holds, rule]] of Object.entries(kind.fields)) {
      const content = value[property];
      if (content === undefined || content === null) continue;
      for (const one of rule === "repeated" ? (content as unknown[]) : [content])
        writeField(out, number, holds, one, rule !== undefined);
    }
    return;
  }
  const name = value["kind"] as string;
  const found = Object.hasOwn(kind.cases, name) ? kind.cases[name] : undefined;
  if (found === undefined) throw new TypeError(`there is no kind "${name}"`);
  const [number = 0, ...rest] = found.path;
  const inner = new Writer();
  if (typeof found.holds === "string") return writeField(out, number, found.holds, value[found.as ?? "value"], true);
  if (rest.length > 0) writeMessage(inner, { cases: { [name]: { ...found, path: rest } } }, value);
  else writeMessage(inner, found.holds, value);
  out.delimited(number, inner.bytes());
}

/** Writes a field. Omits a default value unless `always` is set. */
function writeField(out: Writer, number: number, kind: Kind, value: unknown, always: boolean): void {
  switch (kind) {
    case "bool":
      if (typeof value !== "boolean") throw new TypeError("a flag must be true or false");
      if (value || always) out.varint(number, value ? 1n : 0n);
      return;
    case "string":
    case "bytes":
    case "hex": {
      const bytes = bytesOf(kind, value);
      if (bytes.length > 0 || always) out.delimited(number, bytes);
      return;
    }
    case "uint32":
    case "uint64":
    case "safe": {
      if (typeof value !== "number" && typeof value !== "bigint")
        throw new TypeError(`a ${kind} must be a number or a bigint`);
      const amount = BigInt(value);
      if (amount !== BigInt.asUintN(kind === "uint32" ? 32 : 64, amount))
        throw new TypeError(`${amount} is not a ${kind}`);
      if (amount !== 0n || always) out.varint(number, amount);
      return;
    }
  }
  if ("names" in kind) {
    const amount = typeof value === "number" ? value : kind.names.indexOf(value as string);
    if (amount < 0) throw new TypeError(`there is no "${String(value)}"`);
    return writeField(out, number, "uint32", amount, always);
  }
  const inner = new Writer();
  if ("only" in kind) {
    writeField(inner, 1, kind.only, value, false);
    if (inner.length === 0 && !always) return;
  } else writeMessage(inner, kind, value as Value);
  out.delimited(number, inner.bytes());
}

function bytesOf(kind: "string" | "bytes" | "hex", value: unknown): Uint8Array {
  if (kind === "bytes") {
    if (isBytes(value)) return value;
    throw new TypeError("bytes are a Uint8Array");
  }
  if (typeof value !== "string") throw new TypeError("a text is a string");
  if (/\p{Surrogate}/u.test(value)) throw new TypeError("a text must be well-formed Unicode");
  return kind === "string" ? UTF8.write.encode(value) : bytesOfHex(value);
}

/** Decodes an even number of hexadecimal digits. */
export function bytesOfHex(hex: string): Uint8Array {
  return Uint8Array.from(hex.match(/../g) ?? [], (digits) => Number.parseInt(digits, 16));
}

/** Encodes bytes as lowercase hexadecimal digits. */
export function hexOf(bytes: Uint8Array): string {
  let hex = "";
  for (let at = 0; at < bytes.length; at += 1) hex += HEX[bytes[at] ?? 0];
  return hex;
}

/** Caches what `derive` makes of a table, because a stream decodes thousands of messages with it. */
function cached<K extends object, V>(derive: (key: K) => V): (key: K) => V {
  const values = new WeakMap<K, V>();
  return (key) => {
    let value = values.get(key);
    if (value === undefined) values.set(key, (value = derive(key)));
    return value;
  };
}

const fieldsOf = cached(({ fields }: Table) =>
  Object.entries(fields).map(([property, [number, kind, rule]]) => ({ property, number, kind, rule })),
);
const casesOf = cached(({ cases }: Union) => Object.entries(cases).map(([name, content]) => ({ name, ...content })));
const tableOf = cached(({ only }: Only): Table => ({ fields: { only: [1, only] } }));

function readTable(table: Table, bytes: Uint8Array): Value {
  const value: Value = {};
  const fields = fieldsOf(table);
  for (const { property, kind, rule } of fields) {
    const absent = rule === undefined ? absentOf(kind) : rule === "repeated" ? [] : undefined;
    if (absent !== undefined) value[property] = absent;
  }
  for (const raw of rawFields(bytes)) {
    const field = fields.find(({ number }) => number === raw.number);
    if (field === undefined) continue;
    const { property, kind, rule } = field;
    if (rule !== "repeated") value[property] = readValue(kind, raw);
    // Keep a placeholder for an unknown case, so that the caller notices it.
    else (value[property] as unknown[]).push(readValue(kind, raw) ?? { kind: "unknown" });
  }
  for (const { property, number, rule } of fields) {
    if (rule === "required" && value[property] === undefined) throw new WireError(`field ${number} is missing`);
  }
  return value;
}

/** `candidates` are the cases whose paths match the `depth` enclosing fields. */
function readUnion(candidates: ReturnType<typeof casesOf>, bytes: Uint8Array, depth = 0): Value | undefined {
  let value: Value | undefined;
  for (const raw of rawFields(bytes)) {
    const cases = candidates.filter(({ path }) => path[depth] === raw.number);
    if (cases[0] === undefined) continue;
    const { name, path, holds, as = "value" } = cases[0];
    if (path.length > depth + 1) value = readUnion(cases, delimitedOf(raw), depth + 1);
    else if (typeof holds === "string") value = { kind: name, [as]: readValue(holds, raw) };
    else value = { kind: name, ...(decode(holds, delimitedOf(raw)) as Value | undefined) };
  }
  return value;
}

/** Returns the default value of an absent field; `undefined` for messages. */
function absentOf(kind: Kind): unknown {
  if (typeof kind === "object")
    return "only" in kind ? absentOf(kind.only) : "names" in kind ? nameOf(kind, 0) : undefined;
  if (kind === "bool") return false;
  if (kind === "uint64") return 0n;
  if (kind === "bytes") return new Uint8Array();
  return kind === "string" || kind === "hex" ? "" : 0;
}

const nameOf = ({ names }: Enum, number: number): string | number => names[number] ?? number;

function readValue(kind: Kind, raw: RawField): unknown {
  if (typeof kind === "object") {
    if ("names" in kind) return nameOf(kind, Number(BigInt.asIntN(32, varintOf(raw))));
    if ("only" in kind) return readTable(tableOf(kind), delimitedOf(raw))["only"];
    return decode(kind, delimitedOf(raw));
  }
  switch (kind) {
    case "bool":
      return varintOf(raw) !== 0n;
    case "uint32":
      return Number(BigInt.asUintN(32, varintOf(raw)));
    case "uint64":
      return varintOf(raw);
    case "safe": {
      const number = Number(varintOf(raw));
      if (!Number.isSafeInteger(number)) throw new WireError("a number is greater than 2^53 - 1");
      return number;
    }
    case "bytes":
      // Copied, because a view would keep the whole response in memory.
      return new Uint8Array(delimitedOf(raw));
    case "hex":
      return hexOf(delimitedOf(raw));
    case "string":
      return textOf(delimitedOf(raw));
  }
}

function textOf(bytes: Uint8Array): string {
  try {
    return UTF8.read.decode(bytes);
  } catch (cause) {
    throw new WireError("a text is not UTF-8", { cause });
  }
}

/** One raw field of an encoded message. */
interface RawField {
  readonly number: number;
  readonly content: bigint | Uint8Array | undefined;
}

function varintOf({ number, content }: RawField): bigint {
  if (typeof content === "bigint") return content;
  throw new WireError(`field ${number} is no number`);
}

function delimitedOf({ number, content }: RawField): Uint8Array {
  if (typeof content === "object") return content;
  throw new WireError(`field ${number} has no length`);
}

function* rawFields(bytes: Uint8Array): Generator<RawField, undefined> {
  let at = 0;
  const varint = (): bigint => {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = bytes[at++];
      if (byte === undefined) throw new WireError("a number is cut short");
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asUintN(64, value);
    }
    throw new WireError("a number has more than ten bytes");
  };
  // Most tags and lengths have one byte, and need no bigint.
  const count = (): number => {
    const byte = bytes[at] ?? 0x80;
    if (byte >= 0x80) return Number(varint());
    at += 1;
    return byte;
  };
  const take = (length: number): Uint8Array => {
    if (length > bytes.length - at) throw new WireError("a field is cut short");
    at += length;
    return bytes.subarray(at - length, at);
  };
  while (at < bytes.length) {
    const tag = count();
    const number = Math.floor(tag / 8);
    if (number === 0 || number > 0x1fffffff) throw new WireError("a field has no number");
    switch (tag % 8) {
      case VARINT:
        yield { number, content: varint() };
        break;
      case DELIMITED:
        yield { number, content: take(count()) };
        break;
      case FIXED64:
        take(8);
        yield { number, content: undefined };
        break;
      case FIXED32:
        take(4);
        yield { number, content: undefined };
        break;
      default:
        throw new WireError(`field ${number} is a group`);
    }
  }
}

/** Collects encoded fields. */
class Writer {
  readonly #pieces: Uint8Array[] = [];
  length = 0;

  varint(number: number, value: bigint): void {
    this.#push(varintBytes((BigInt(number) << 3n) | BigInt(VARINT)));
    this.#push(varintBytes(value));
  }

  delimited(number: number, bytes: Uint8Array): void {
    this.#push(varintBytes((BigInt(number) << 3n) | BigInt(DELIMITED)));
    this.#push(varintBytes(BigInt(bytes.length)));
    this.#push(bytes);
  }

  bytes(): Uint8Array {
    const bytes = new Uint8Array(this.length);
    let at = 0;
    for (const piece of this.#pieces) {
      bytes.set(piece, at);
      at += piece.length;
    }
    return bytes;
  }

  #push(piece: Uint8Array): void {
    this.#pieces.push(piece);
    this.length += piece.length;
  }
}

function varintBytes(value: bigint): Uint8Array {
  const bytes: number[] = [];
  let rest = value;
  do {
    const low = Number(rest & 0x7fn);
    rest >>= 7n;
    bytes.push(rest === 0n ? low : low | 0x80);
  } while (rest !== 0n);
  return Uint8Array.from(bytes);
}
