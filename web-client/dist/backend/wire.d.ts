/** The bytes are not a valid message. */
export declare class WireError extends Error {
  readonly name = "WireError";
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
/** Encodes a message. Writes fields in table order and omits default values. */
export declare function encode(kind: Table | Union, value: unknown): Uint8Array;
/**
 * Decodes a message.
 *
 * @throws {@link WireError}
 */
export declare function decode(kind: Table | Union, bytes: Uint8Array): unknown;
/** Decodes an even number of hexadecimal digits. */
export declare function bytesOfHex(hex: string): Uint8Array;
/** Encodes bytes as lowercase hexadecimal digits. */
export declare function hexOf(bytes: Uint8Array): string;
