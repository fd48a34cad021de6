/**
 * Describes the difference between two versions of an object, so that a change to a long list costs a short message.
 * Values are compared by identity: pass the newer version through `reuseUnchanged` first.
 */
import { commonPrefixLength } from "./common_prefix.js";

/** A part of a list: either a run of the previous list's items, or a new item. */
type Piece = { readonly from: number; count: number } | { readonly item: unknown };

/** The changed fields of a `T`. */
export type Patch<T> = { readonly [Name in keyof T]?: { readonly value: T[Name] } | { readonly pieces: Piece[] } };

type Fields = Readonly<Record<string, unknown>>;

function toPieces(previous: readonly unknown[], next: readonly unknown[]): Piece[] {
  const kept = commonPrefixLength(previous, next);
  const indexes = new Map(previous.slice(kept).map((item, offset) => [item, kept + offset]));
  const pieces: Piece[] = [{ from: 0, count: kept }];
  for (const item of next.slice(kept)) {
    const from = indexes.get(item);
    const run = pieces.at(-1);
    if (from === undefined) pieces.push({ item });
    else if (run !== undefined && "from" in run && run.from + run.count === from) run.count += 1;
    else pieces.push({ from, count: 1 });
  }
  return pieces;
}

/** Returns the patch that turns `previous` into `next`. `next` must have all of the fields that `previous` has. */
export function createPatch<T extends object>(previous: Partial<T>, next: T): Patch<T> {
  const before = previous as Fields;
  const changed = Object.entries(next).filter(([name, value]) => !(name in before) || before[name] !== value);
  const describe = (old: unknown, value: unknown) =>
    Array.isArray(old) && Array.isArray(value) ? { pieces: toPieces(old, value) } : { value };
  return Object.fromEntries(changed.map(([name, value]) => [name, describe(before[name], value)])) as Patch<T>;
}

/** Returns a copy of `previous` with the patch applied. Whatever the patch does not replace keeps its identity. */
export function applyPatch<T extends object>(previous: T | undefined, patch: Patch<T>): T {
  const next: Record<string, unknown> = { ...previous };
  for (const [name, change] of Object.entries<NonNullable<Patch<Fields>[string]>>(patch as never)) {
    const old = next[name] as readonly unknown[];
    const itemsOf = (piece: Piece) =>
      "item" in piece ? [piece.item] : old.slice(piece.from, piece.from + piece.count);
    const join = ([first = [], ...rest]: (readonly unknown[])[]) => first.concat(rest.flat());
    next[name] = "value" in change ? change.value : join(change.pieces.map(itemsOf));
  }
  return next as T;
}
