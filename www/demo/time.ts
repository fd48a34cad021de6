/** Shows the time of a post, in the reader's language and time zone. */
import type { Row } from "@conclave/client/app";
import { setAttribute, setText } from "../shared/dom.js";

/** An author's date that is this close to the backend's time says nothing more. */
const SAME_TIME_MS_MAX = 300_000;

/** Gives the day too, unless it is today. */
function shortTime(at: number): string {
  const date = new Date(at);
  const now = new Date();
  const year = date.getFullYear() === now.getFullYear() ? undefined : "numeric";
  const day = date.toDateString() === now.toDateString() ? {} : ({ day: "numeric", month: "short", year } as const);
  return date.toLocaleString(undefined, { ...day, hour: "numeric", minute: "2-digit" });
}

/** Shows when the backend got the post. Another member's own date is shown only as that member's word. */
export function setTime(target: HTMLTimeElement, row: Pick<Row, "receivedAt" | "at" | "mine"> | undefined): void {
  const time = row?.receivedAt ?? row?.at;
  target.hidden = time === undefined;
  if (row === undefined || time === undefined) return;
  const { receivedAt, at = time, mine } = row;
  const claim = `author’s date: ${shortTime(at)}`;
  if (receivedAt === undefined) setText(target, mine ? shortTime(time) : claim);
  else setText(target, shortTime(time) + (Math.abs(at - time) > SAME_TIME_MS_MAX ? ` (${claim})` : ""));
  const date = new Date(time);
  setAttribute(target, "datetime", date.toISOString());
  target.title = `${date.toLocaleString()}, ${receivedAt === undefined ? "by the author’s word" : "when the server got it"}`;
}
