// Changes a JSON value in one place at a time.

import { canonical } from "./receipts.mjs";

/**
 * Yields copies of a JSON value. In each, one field is changed, has another type, is missing, or has a new neighbour.
 * @param {any} value @param {(value: unknown) => unknown[]} more gives further values to try in the place of one @returns {Generator<any>}
 */
export function* changesOf(value, more = () => []) {
  yield* [null, true, 2, "", [], {}, ...more(value)].filter((other) => canonical(other) !== canonical(value));
  if (typeof value === "number") yield value + 1;
  if (typeof value === "string") {
    yield `${value}A`;
    for (const at of [0, value.length >> 1, value.length - 1])
      yield value.slice(0, at) + (value[at] === "A" ? "B" : "A") + value.slice(at + 1);
  }
  if (typeof value !== "object" || value === null) return;
  const isList = Array.isArray(value);
  yield isList ? [...value, value[0] ?? 1] : { ...value, spare: 1 };
  for (const [name, member] of Object.entries(value)) {
    const { [name]: _, ...rest } = value;
    yield isList ? Object.values(rest) : rest;
    for (const changed of changesOf(member, more))
      yield isList ? value.with(Number(name), changed) : { ...value, [name]: changed };
  }
}
