/** Interprets the argument of `markRead`. Does no I/O. */
import type { Row } from "../../conversations/rules/types.js";
import { invalidOptionsError } from "../../rules/errors.js";

/**
 * Returns the rows to mark as read. An event stands for `all`, because `onClick={markRead}` passes one.
 *
 * @throws `invalid-options` for any other argument that is not an array of rows.
 */
export function rowsToMark(shown: unknown, all: readonly Row[]): readonly Row[] {
  const isRow = (value: unknown): value is Row => typeof (value as Row | undefined)?.hash === "string";
  if (Array.isArray(shown) && shown.every(isRow)) return [...shown];
  if (shown === undefined || "target" in Object(shown)) return all;
  throw invalidOptionsError("`markRead` takes an array of rows, such as `[row]`");
}
