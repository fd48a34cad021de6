/**
 * An app that shows a request as plain text would hide its invisible characters. This file marks them, and keeps those marks out of an
 * edit.
 */
import { markHidden } from "@conclave/client";
import { isEqual, isObject } from "@conclave/client/extension";
import type { Edit } from "@conclave/client/verify";

/** Marks the hidden characters in every string and key. */
export function marked<Value>(value: Value): Value {
  if (typeof value === "string") return markHidden(value) as Value;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(marked) as Value;
  const members = new Map<string, unknown>();
  for (const [index, [key, member]] of Object.entries(value).entries()) {
    let shown = markHidden(key);
    // Two keys can get the same marks. Neither value may disappear.
    while (members.has(shown)) shown += ` ⟨${index + 1}⟩`;
    members.set(shown, marked(member));
  }
  return Object.fromEntries(members) as Value;
}

/** Returns the members of `edit` that differ from the request's input; `null` if none does. */
export function changesIn(edit: Edit, input: unknown): Edit | null {
  // A form sends back what it has shown, which has marks in place of hidden characters.
  const originals = isObject(input) ? [input, marked(input)] : [];
  const changes = Object.entries(edit).filter(([key, value]) => !originals.some((one) => isEqual(one[key], value)));
  return changes.length > 0 ? Object.fromEntries(changes) : null;
}
