/** Distinguishes JSON objects from JavaScript's other kinds of object. */
import type { JsonValue } from "../types.js";
import { isPlainObject } from "./encode.js";

/**
 * Returns whether a value is a plain, JSON-style object. A `Map`, a `FormData` or a promise is rejected because it
 * would be read as `{}`.
 */
export const isObject = (value: unknown): value is { readonly [key: string]: JsonValue } =>
  typeof value === "object" && value !== null && !Array.isArray(value) && isPlainObject(value);
