/** Shows when a post was written, in the reader's language and time zone. */
import { setAttribute, setText } from "../shared/dom.js";

/** Gives the day too, unless it is today. `at` is missing if the post's author gave no time. */
export function setTime(target: HTMLTimeElement, at: number | undefined): void {
  target.hidden = at === undefined;
  if (at === undefined) return;
  const date = new Date(at);
  const now = new Date();
  const year = date.getFullYear() === now.getFullYear() ? undefined : "numeric";
  const day = date.toDateString() === now.toDateString() ? {} : ({ day: "numeric", month: "short", year } as const);
  setText(target, date.toLocaleString(undefined, { ...day, hour: "numeric", minute: "2-digit" }));
  setAttribute(target, "datetime", date.toISOString());
  target.title = `${date.toLocaleString()}, by the author’s word`;
}
