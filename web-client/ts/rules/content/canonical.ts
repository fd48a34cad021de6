/** A signature covers bytes, so each value must have exactly one text. This file writes canonical JSON (RFC 8785). */
import { LONE_SURROGATE } from "./encode.js";
import type { Bytes } from "../util/bytes.js";

/**
 * Whether a value has a canonical form, and at most `depthMax` levels of arrays and objects. `JSON.parse` also returns values
 * that have none: `Infinity` for `1e999`, and strings with half of a surrogate pair.
 */
export function isJson(value: unknown, depthMax: number): boolean {
  if (typeof value === "string") return !LONE_SURROGATE.test(value);
  if (typeof value !== "object") return typeof value === "boolean" || Number.isFinite(value);
  return (
    value === null ||
    (depthMax > 0 && Object.entries(value).every(([key, member]) => isJson(key, 0) && isJson(member, depthMax - 1)))
  );
}

/** Returns the canonical text of a value that passes {@link isJson}. */
export function canonicalJson(value: unknown): string {
  // RFC 8785 takes its numbers, its strings and its order of keys from JavaScript.
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(canonicalJson).join()}]`;
  const keys = Object.keys(value).sort();
  return `{${keys.map((key) => `${JSON.stringify(key)}:${canonicalJson(Reflect.get(value, key))}`).join()}}`;
}

/** Returns {@link canonicalJson} in UTF-8. */
export const canonicalBytes = (value: unknown): Bytes => new TextEncoder().encode(canonicalJson(value));
