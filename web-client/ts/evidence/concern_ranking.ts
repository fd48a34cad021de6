/**
 * Ranks the concerns about a valid export by severity. A dishonest member could add a harmless concern, such as a
 * single foreign letter, to distract the reader from a serious one. The headline, the findings and every truncated list
 * of messages therefore follow a single order, `RANKING`.
 */
import { isNoteMarkKind, type InformationalMarkKind, NOTES } from "../rules/display/informational_post_marks.js";
import type { Concern, Finding } from "./finding_types.js";
import { unprovenCompletenessTexts, unsignedText } from "./report_headline.js";
import type { ReportedMessage } from "./report_messages.js";
import type { VerifiedExport } from "./verify.js";

/**
 * The headline text for each concern that affects the verdict (that is, all except notes), **most serious first.** Each
 * text continues the headline after "but".
 */
const CONCERN_TEXTS: Readonly<
  Record<Exclude<Concern, InformationalMarkKind>, string | ((result: VerifiedExport) => string | string[])>
> = {
  // Most serious: the reader may be looking at the wrong attachment, or at an export from the wrong server.
  "wrong-file": "a supplied file is the wrong one",
  "unchecked-server": "the server has not been checked yet",
  // The next group of concerns: the conversation may have included messages that are not in the file.
  unsigned: unsignedText,
  "open-end": unprovenCompletenessTexts,
  "other-posts": "an author claims to have been shown different messages",
  missing: "a reply may answer a message that was replaced or withdrawn",
  "stray-reply": "a reply may refer to a message that does not appear above it",
  unchecked: "it is not clear which messages a reply follows",
  "unsent-file": "a message refers to a file that was not sent with it",
  // The next group of concerns: someone else may have written the messages. A missing timestamp belongs here, because a
  // thief can remove the timestamp that would reveal a device's retirement.
  "inactive-signer": "a member may have signed with a retired device or a suspended name",
  undated: "the file has no timestamp",
  "unclear-member": "it is not clear who took part",
  // A careful reader can judge the remaining concerns unaided.
  spoofing: "the text may be misleading",
  date: "some dates contradict each other",
};

const RANKING = /* @__PURE__ */ (Object.keys(CONCERN_TEXTS) as Concern[]).concat(NOTES);

/**
 * The number of messages that a truncated list is filled up to. The list can be longer if `selectListedMessages` must
 * include more.
 */
const LISTED_MESSAGES = 10;

/** Sorts items by their most serious concern. The sort is stable, and items without concerns come last. */
function sortBySeverity<T>(items: readonly T[], getConcerns: (item: T) => readonly Concern[]): T[] {
  const rankOf = (item: T) => Math.min(RANKING.length, ...getConcerns(item).map((concern) => RANKING.indexOf(concern)));
  return items.toSorted((one, other) => rankOf(one) - rankOf(other));
}

export const findingConcerns = (finding: Finding): readonly Concern[] =>
  finding.support === "full" ? [] : finding.concerns;

export const rankFindings = (findings: readonly Finding[]): Finding[] => sortBySeverity(findings, findingConcerns);

/**
 * Returns the ", but …" clause that ends the report's headline, or an empty string if no concern affects the verdict.
 * It lists every concern that does, not just the worst, because a dishonest member could mask one concern with a more
 * serious but innocent-looking one just by going offline.
 */
export function concernsText(findings: readonly Finding[], result: VerifiedExport): string {
  const texts = sortBySeverity(findings.flatMap(findingConcerns), (concern) => [concern])
    .flatMap((concern) => (isNoteMarkKind(concern) ? [] : CONCERN_TEXTS[concern]))
    .flatMap((text) => (typeof text === "string" ? text : text(result)));
  return texts.length === 0 ? "" : `, but ${[...new Set(texts)].join(", and ")}`;
}

/**
 * Selects which of the messages with marks (warnings or notes) to list in a finding, most serious first. Dishonest
 * members can crowd the list by provoking any mark on their own posts, so each author's first mark of each kind is
 * always included, however long that makes the list.
 */
export function selectListedMessages(messages: readonly ReportedMessage[]): {
  listed: ReportedMessage[];
  omitted: number;
} {
  const marked = messages.filter(({ marks }) => marks.length > 0);
  const ranked = sortBySeverity(marked, ({ marks }) => marks.map(({ kind }) => kind));
  const firsts = new Map<string, ReportedMessage>();
  for (const message of ranked) {
    for (const { kind, text } of message.marks) {
      // All disguises (ways in which a post's text can mislead) share one `kind`, so tell them apart by their text.
      const key = `${kind === "spoofing" ? text : kind} ${message.author}`;
      if (!firsts.has(key)) firsts.set(key, message);
    }
  }
  const chosen = new Set(firsts.values());
  for (const message of ranked) if (chosen.size < LISTED_MESSAGES) chosen.add(message);
  return { listed: ranked.filter((message) => chosen.has(message)), omitted: ranked.length - chosen.size };
}
