/**
 * No context says how two authors' announced posts interleave, because honest members do not choose that. So two liars could show their
 * offers in one order, and have them certified in another. But a file is green only if their own contexts fit its order, and then those do
 * not fit the order on her page. This file finds such rows (decision 0090). Does no I/O.
 */
import { readingOf } from "../../rules/display/display.js";
import type { PostMark } from "../../rules/display/types.js";
import type { AgentAddress } from "../../rules/types.js";
import type { Row } from "./types.js";

const hasMark = ({ marks }: Row, ...kinds: PostMark["kind"][]): boolean =>
  marks.some(({ kind }) => kinds.includes(kind));

/** The `pending` rows that claim to follow another author's row below them. An honest post is announced after those that it follows. */
function invertedOf(pending: readonly Row[]): Row[] {
  const indexes = new Map(pending.map(({ hash }, index) => [hash, index]));
  const lastAuthor = pending.at(-1)?.author;
  const aboveOthers = pending.slice(0, pending.findLastIndex(({ author }) => author !== lastAuthor) + 1);
  return aboveOthers.filter((row, index) => {
    const after = indexes.get(readingOf(row.content).context?.after ?? "") ?? -1;
    return row.progress?.stage === "sent" && (after > index || hasMark(row, "overtaking"));
  });
}

/**
 * The rows whose digest begins further back than the view reads, and may stand for all rows above them. An absent author's post also
 * becomes `unchecked` with time. But it counts fewer posts than have overtaken it, so no file will show it unmarked.
 */
function unverifiableOf(rows: readonly Row[]): Set<Row> {
  const found = new Set<Row>();
  const above = new Map<AgentAddress, number>();
  for (const row of rows) {
    const counts = hasMark(row, "unchecked") ? readingOf(row.content).context?.announced?.posts : undefined;
    if (counts && [...above].every(([author, count]) => author === row.author || count <= (counts[author] ?? 0)))
      found.add(row);
    above.set(row.author, (above.get(row.author) ?? 0) + 1);
  }
  return found;
}

/** Returns the `pending` rows that may be certified in another place among the `rows`, and have no mark there. */
export function misplacedOf(rows: readonly Row[], pending: readonly Row[]): Row[] {
  const unverifiable = pending.some((row) => hasMark(row, "unchecked")) ? unverifiableOf(rows) : new Set();
  return [...invertedOf(pending), ...pending.filter((row) => unverifiable.has(row))];
}

/** The first rows of a page, while they have one author. They get no mark for naming an unknown post, which may be on the page before. */
function monologueOf(rows: readonly Row[]): readonly Row[] {
  if (!rows[0]?.entry?.position) return [];
  const end = rows.findIndex(({ author, followsGap }) => author !== rows[0]?.author || followsGap);
  return end < 0 ? rows : rows.slice(0, end);
}

/**
 * Returns the hash of each author's last `pending` row that may claim to follow a post which has not come yet. What is put above his
 * earlier rows also stands above that one.
 */
export function danglingOf(rows: readonly Row[], pending: readonly Row[]): Map<AgentAddress, string> {
  const unmarkable = monologueOf(rows).at(-1);
  const isDangling = (row: Row): boolean =>
    hasMark(row, "missing", "unchecked") || (row === unmarkable && readingOf(row.content).context !== undefined);
  return new Map(pending.filter(isDangling).map(({ author, hash }) => [author, hash]));
}

/** `row` was dangling when `total` posts were certified. Says whether another author's post has come above it since, and may end its mark. */
export function hasInsertionAbove(row: Row, rows: readonly Row[], total: number): boolean {
  const mayBeUnmarked = row.marks.length === 0 || (hasMark(row, "unchecked") && unverifiableOf(rows).has(row));
  const isNew = ({ author, entry }: Row): boolean => author !== row.author && (entry?.position ?? total) >= total;
  return mayBeUnmarked && rows.slice(0, rows.lastIndexOf(row)).some(isNew);
}
