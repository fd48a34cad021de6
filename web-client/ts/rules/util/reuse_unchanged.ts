/** Structural sharing between two versions of a value, which lets a reader skip an unchanged part by its identity. */
import { typeTag } from "./type_guards.js";

type UnknownRecord = Record<string, unknown>;

/**
 * Maps an object to the equal one that `reuseUnchanged` returned in its place. When a later read yields the same
 * object, such as a cached row, the comparison is skipped.
 */
const reusedObjects = /* @__PURE__ */ new WeakMap<object, object>();

/** Returns the key used to match a list item with its previous version after it has moved. */
function itemKey(item: unknown): unknown {
  const { key, address } = Object(item) as UnknownRecord;
  return key ?? address;
}

/** Returns a value equal to `next` that reuses every unchanged array and plain object from `previous`. */
export function reuseUnchanged<T>(previous: unknown, next: T): T {
  if (previous === next || typeof next !== "object" || next === null) return next;
  if (Array.isArray(previous) && Array.isArray(next)) return reuseUnchangedItems(previous, next) as T;
  if (previous !== undefined && reusedObjects.get(next) === previous) return previous as T;
  if (typeTag(previous) !== "Object" || typeTag(next) !== "Object") return next;
  const kept = reuseUnchangedFields(previous as UnknownRecord, next as UnknownRecord);
  if (kept !== next) reusedObjects.set(next, kept);
  return kept as T;
}

function reuseUnchangedItems(previous: readonly unknown[], next: readonly unknown[]): readonly unknown[] {
  // Build the index lazily, because most items of a long list do not move.
  let earlier: Map<unknown, unknown> | undefined;
  const kept = next.map((item, at) => {
    if (item === previous[at]) return item;
    const identity = itemKey(item);
    if (identity === undefined || identity === itemKey(previous[at])) return reuseUnchanged(previous[at], item);
    earlier ??= new Map(previous.slice(at).map((moved) => [itemKey(moved), moved]));
    return reuseUnchanged(earlier.get(identity), item);
  });
  const equals = (other: readonly unknown[]): boolean =>
    other.length === kept.length && kept.every((item, at) => other[at] === item);
  return [previous, next].find(equals) ?? kept;
}

function reuseUnchangedFields(previous: UnknownRecord, next: UnknownRecord): UnknownRecord {
  const earlierNames = Object.keys(previous);
  const names = Object.keys(next);
  let isSame = names.length === earlierNames.length;
  let kept = next;
  for (const [at, name] of names.entries()) {
    const earlier = earlierNames[at] === name || Object.hasOwn(previous, name) ? previous[name] : undefined;
    const value = reuseUnchanged(earlier, next[name]);
    isSame &&= earlierNames[at] === name && value === earlier;
    if (value === next[name]) continue;
    // Copy `next` on the first change. The copy has every key as an own property, so even a key named `__proto__` is
    // safe to assign below.
    if (kept === next) kept = { ...next };
    kept[name] = value;
  }
  return isSame ? previous : kept;
}
