/** Words the times on a report's first page, which names the time zone and explains the two kinds of time only once. */
import { formatTime } from "../rules/content/text.js";
import { readContentCached } from "../rules/display/display.js";
import type { ExportVerification } from "./verify.js";

export const TIME_ZONE_TEXT = "All times are in UTC.";

export const TIMES_LEGEND = "“Dated” is the author's own claim. “Signed no later than” is by the server's clock.";

/** Removes the zone from each time in one of the report's sentences. Quoted text, such as a user id, is unchanged. */
export const withoutTimeZone = (sentence: string): string =>
  sentence.replace(/("(?:[^"\\]|\\.)*")|(?<=:\d\d) UTC/g, "$1");

/**
 * Returns the date that a post's author claims and the time by which the post was signed, as far as the file has them.
 * The second omits its day if that is the same as the first's.
 */
export function messageTimesText(result: ExportVerification, index: number): string {
  const post = result.posts[index];
  const at = post && readContentCached(post.content).context?.at;
  const signedBefore = result.signaturesValid ? result.coverage[index]?.signedBefore : undefined;
  const [dated, signed] = [at, signedBefore].map((time) =>
    time === undefined ? undefined : withoutTimeZone(formatTime(time)),
  );
  if (dated === undefined) return signed === undefined ? "" : `Signed no later than ${signed}`;
  if (signed === undefined) return `Dated ${dated}`;
  const day = dated.slice(0, -"00:00:00".length);
  return `Dated ${dated}, signed no later than ${signed.startsWith(day) ? signed.slice(day.length) : signed}`;
}
