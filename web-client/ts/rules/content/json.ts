/** JavaScript has more kinds of objects than JSON. */
import type { JsonValue } from "../types.js";
import { isPlain } from "./encode.js";

/** Whether a value is an object as JSON has them. A `Map`, a `FormData` or a promise is none: it would be read as `{}`. */
export const isObject = (value: unknown): value is { readonly [key: string]: JsonValue } =>
  typeof value === "object" && value !== null && !Array.isArray(value) && isPlain(value);
