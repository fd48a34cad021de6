/**
 * Splits a chat's rows into *groups* of consecutive rows, each rendered in an element of its own. React and the browser
 * skip an unchanged group as a whole, so a new post costs little more in a long chat than in a short one, although
 * every row stays in the document. Does no I/O.
 *
 * A row should not change its group, because React would recreate its element. It would lose the focus, the selection
 * and the state of its app cards, and screen readers would announce it again. See `OVERTAKING_MAX` for the exception.
 */
import type { Row } from "../../../conversations/rules/types.js";

/** The number of rows at which a group is full. It can exceed that size if there is no safe place to end it. */
export const ROWS_PER_GROUP = 32;

/**
 * How many certified rows may share a group with the uncertified ones below them. Beyond that, the uncertified rows
 * move to a new group, or one that is stuck would keep every later post in its own.
 */
export const OVERTAKING_MAX = 4 * ROWS_PER_GROUP;

type GroupedRow = Pick<Row, "key" | "status">;

/** The rows from index `start` up to, but excluding, `end`. The `id` stays the same when the indices change. */
export interface RowGroup {
  readonly id: number;
  readonly start: number;
  readonly end: number;
}

/** A list of rows, and the groups that cover it. */
export interface GroupedRows {
  readonly rows: readonly GroupedRow[];
  readonly groups: readonly RowGroup[];
}

export const NO_GROUPS: GroupedRows = { rows: [], groups: [] };

/** Returns the id of each row's group in `previous`, or `undefined` for a new row. */
function previousGroupIds(previous: GroupedRows, rows: readonly GroupedRow[]): (number | undefined)[] {
  const ids = previous.rows.map(() => 0);
  for (const { id, start, end } of previous.groups) ids.fill(id, start, end);
  // Usually only the last few rows have changed, so index just those.
  const firstMoved = previous.rows.findIndex(({ key }, index) => key !== rows[index]?.key);
  const unmoved = firstMoved === -1 ? ids.length : firstMoved;
  const idByKey = new Map(previous.rows.slice(unmoved).map(({ key }, index) => [key, ids[unmoved + index]]));
  return rows.map(({ key }, index) => (index < unmoved ? ids[index] : idByKey.get(key)));
}

/** Groups `rows`, keeping each row that is in `previous` in the same group. */
export function groupRows(previous: GroupedRows, rows: readonly GroupedRow[]): GroupedRows {
  const ids = previousGroupIds(previous, rows);
  // Uncertified rows come last and can still change their order, so they all share one group.
  const certified = rows.findLastIndex(({ status }) => status === "certified") + 1;
  const lastId = ids.slice(certified).find((id) => id !== undefined);
  if (lastId !== undefined) {
    const before = ids.slice(0, certified).findLastIndex((id) => id !== undefined && id !== lastId);
    if (certified - before > OVERTAKING_MAX + 1) ids.fill(undefined, certified);
    else ids[certified] ??= lastId;
  }

  const starts = new Map<number, number>();
  let nextId = previous.groups.reduce((next, { id }) => Math.max(next, id + 1), 0);
  let current: { readonly id: number; readonly start: number } | undefined;
  /** Returns whether the new row at `index` starts a group, instead of joining the current one. */
  const startsGroup = (index: number): boolean =>
    current === undefined ||
    (index - current.start >= ROWS_PER_GROUP && index <= certified && !ids.includes(current.id, index));
  ids.forEach((previousId, index) => {
    const id = previousId ?? (startsGroup(index) ? nextId++ : undefined);
    if (id === undefined || id === current?.id || starts.has(id)) return;
    current = { id, start: index };
    starts.set(id, index);
  });
  const groups = [...starts].map(([id, start], at, all) => ({ id, start, end: all[at + 1]?.[1] ?? rows.length }));
  return { rows, groups };
}
