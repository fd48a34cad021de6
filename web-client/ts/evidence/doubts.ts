/**
 * A liar can add a harmless doubt to his file, such as one foreign letter, to draw the reader away from a grave one. So the report has one
 * ranking of all doubts, `DOUBT_TEXTS`. The headline, the findings and each shortened list of messages follow it.
 */
import type { Doubt, Finding } from "./finding.js";
import { openEndText } from "./headline.js";
import type { ReportedMessage } from "./messages.js";
import type { VerifiedExport } from "./verify.js";

/** **The gravest comes first.** Each text continues the headline after "but". */
const DOUBT_TEXTS: Readonly<Record<Doubt, string | ((result: VerifiedExport) => string)>> = {
  // The reader may have the wrong thing in her hands.
  "wrong-file": "a supplied file is the wrong one",
  "unchecked-server": "the server is not checked yet",
  // Something may have been said that she cannot read here.
  unsigned: "not every member signed to the end",
  "open-end": openEndText,
  "other-posts": "an author says that it was shown other messages or only some of these",
  missing: "a reply may follow a message that is not above it",
  overtaking: "a reply may follow a message that is not above it",
  "stray-reply": "a reply may follow a message that is not above it",
  unchecked: "it is not clear what a reply follows",
  "unsent-file": "a message names a file that it did not send",
  // Somebody else may have said it. A thief can remove the date that shows a retirement.
  "inactive-signer": "a signer may have been retired or suspended before it signed",
  undated: "the file has no date",
  "unclear-member": "it is not clear who took part",
  // She can judge the rest by reading with care.
  crossed: "a message may have been written without seeing one above it",
  "no-context": "some replies do not say what they answer",
  disguise: "the text may mislead",
  date: "some dates contradict each other",
  "unchecked-file": "the attached files are not confirmed",
};

const RANKING = /* @__PURE__ */ Object.keys(DOUBT_TEXTS) as readonly Doubt[];

/** A shortened list is filled up to this many messages. */
const LISTED_MESSAGES = 10;

/** Sorts items by the gravest doubt of each. Equal ones keep their order, and those without a doubt come last. */
function gravestFirst<T>(items: readonly T[], doubtsIn: (item: T) => readonly Doubt[]): T[] {
  const rankOf = (item: T) => Math.min(RANKING.length, ...doubtsIn(item).map((doubt) => RANKING.indexOf(doubt)));
  return items.toSorted((one, other) => rankOf(one) - rankOf(other));
}

const doubtsOf = (finding: Finding): readonly Doubt[] => (finding.support === "full" ? [] : finding.doubts);

export const rankFindings = (findings: readonly Finding[]): Finding[] => gravestFirst(findings, doubtsOf);

/** The end of the headline. It names every doubt, because a liar can also add a grave one that looks innocent: he need only go offline. */
export function doubtsText(findings: readonly Finding[], result: VerifiedExport): string {
  const texts = gravestFirst(findings.flatMap(doubtsOf), (doubt) => [doubt])
    .map((doubt) => DOUBT_TEXTS[doubt])
    .map((text) => (typeof text === "string" ? text : text(result)));
  return texts.length === 0 ? "" : `, but ${[...new Set(texts)].join(", and ")}`;
}

/** The marked messages, each list with the gravest first. */
export interface Shortlist {
  readonly listed: readonly ReportedMessage[];
  readonly omitted: readonly ReportedMessage[];
}

/** A liar can give his own posts any mark. So each author's first mark of each kind is listed, however many those are. */
export function shortlist(messages: readonly ReportedMessage[]): Shortlist {
  const marked = messages.filter(({ marks }) => marks.length > 0);
  const ranked = gravestFirst(marked, ({ marks }) => marks.map(({ kind }) => kind));
  const firsts = new Map<string, ReportedMessage>();
  for (const message of ranked) {
    for (const { kind, text } of message.marks) {
      // Only its text tells one disguise from another.
      const key = `${kind === "disguise" ? text : kind} ${message.author}`;
      if (!firsts.has(key)) firsts.set(key, message);
    }
  }
  const chosen = new Set(firsts.values());
  for (const message of ranked) if (chosen.size < LISTED_MESSAGES) chosen.add(message);
  return {
    listed: ranked.filter((message) => chosen.has(message)),
    omitted: ranked.filter((message) => !chosen.has(message)),
  };
}

/** Formats "messages 2, 3". */
export const numbersText = (messages: readonly ReportedMessage[]): string =>
  `${messages.length === 1 ? "message" : "messages"} ${messages.map(({ number }) => number).join(", ")}`;
