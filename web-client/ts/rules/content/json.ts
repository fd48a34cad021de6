/**
 * JavaScript has more kinds of objects than JSON, and compares them by identity. These functions test and compare values as JSON has them.
 */
import type { JsonValue } from "../types.js";
import { isPlain } from "./encode.js";

/** Whether a value is an object as JSON has them. A `Map`, a `FormData` or a promise is none: it would be read as `{}`. */
export const isObject = (value: unknown): value is { readonly [key: string]: JsonValue } =>
  typeof value === "object" && value !== null && !Array.isArray(value) && isPlain(value);

/** Whether two JSON values are equal, whatever the order of their keys. A `Date` or a promise has no keys, but does not equal `{}`. */
export function isEqual(one: unknown, other: unknown): boolean {
  if (typeof one !== "object" || one === null) return one === other;
  const isSameKind = Array.isArray(one) ? Array.isArray(other) : isObject(one) && isObject(other);
  if (!isSameKind) return false;
  const theirs = new Map(Object.entries(other as object));
  return (
    Object.keys(one).length === theirs.size &&
    Object.entries(one).every(([name, member]) => isEqual(member, theirs.get(name)))
  );
}
