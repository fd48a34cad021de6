/** Structural sharing between two versions of a value, which lets a reader skip an unchanged part by its identity. */
import { commonPrefixLength } from "./common_prefix.js";
import { typeTag } from "./type_guards.js";

type UnknownRecord = Record<string, unknown>;

/**
 * Maps an object to the equal one that `reuseUnchanged` returned in its place. When a later read yields the same
 * object, such as a cached row, the comparison is skipped.
 */
const reusedObjects = /* @__PURE__ */ new WeakMap<object, object>();

/**
 * Maps a list that `reuseUnchanged` returned to the equal one that it was given, whose start the next one may share.
 */
const sourceLists = /* @__PURE__ */ new WeakMap<readonly unknown[], readonly unknown[]>();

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
  const identical = commonPrefixLength(previous, next);
  const same = Math.max(identical, commonPrefixLength(sourceLists.get(previous) ?? [], next));
  // Build the index lazily, because most items of a long list do not move.
  let earlier: Map<unknown, unknown> | undefined;
  const rest = next.slice(same).map((item, offset) => {
    const at = same + offset;
    const identity = itemKey(item);
    if (identity === undefined || identity === itemKey(previous[at])) return reuseUnchanged(previous[at], item);
    earlier ??= new Map(previous.slice(at).map((moved) => [itemKey(moved), moved]));
    return reuseUnchanged(earlier.get(identity), item);
  });
  const endsWithRest = (list: readonly unknown[]): boolean => rest.every((item, at) => list[same + at] === item);
  let result = previous;
  if (previous.length !== next.length || !endsWithRest(previous))
    result = same === identical && endsWithRest(next) ? next : previous.slice(0, same).concat(rest);
  if (result !== next) sourceLists.set(result, next);
  return result;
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
