/** Interprets the argument of `markRead`. Does no I/O. */
import type { Row } from "../../conversations/rules/types.js";
import { invalidOptionsError } from "../../rules/errors.js";

/**
 * Returns the rows to mark as read. `shown` may be something else that stands for `all`, because `onClick={markRead}`
 * passes an event.
 *
 * @throws `invalid-options` for what looks like a choice of rows but is not an array of them.
 */
export function rowsToMark(shown: unknown, all: readonly Row[]): readonly Row[] {
  const isRow = (value: unknown): value is Row => typeof (value as Row | undefined)?.hash === "string";
  if (Array.isArray(shown) && shown.every(isRow)) return [...shown];
  if (!isRow(shown) && !(Symbol.iterator in Object(shown) || "then" in Object(shown))) return all;
  throw invalidOptionsError("`markRead` takes an array of rows, such as `[row]`");
}
