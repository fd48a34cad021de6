/** Renders the coloured box at the top of a report, and defines the colours and symbols that the findings share. */
import type { Finding } from "../finding_types.js";
import type { Report } from "../report.js";
import { type Severity, severityOf } from "../severity.js";
import { TIME_ZONE_TEXT, withoutTimeZone } from "../short_times.js";
import { button, type Child, element, untrustedText } from "./dom.js";

/** The symbol for each colour in styles.ts. It conveys the same information in print, and to colour-blind readers. */
export const SIGNS = { full: "✓", conditional: "✓", open: "?", note: "i", caution: "!", bad: "✕" };
export type Tone = keyof typeof SIGNS;

const VERDICT_TONES: Record<Report["verdict"], Tone> = {
  verified: "full",
  "open-ended": "open",
  "has-warnings": "caution",
  "key-unchecked": "caution",
  "wrong-file": "bad",
  failed: "bad",
};

const SEVERITY_TONES: Record<Severity, Tone> = { warning: "caution", "open-end": "open", note: "note" };

/** The length above which a headline is set in smaller type, because it would otherwise fill a phone's screen. */
const LONG_HEADLINE_LENGTH = 140;

export const verdictTone = ({ needsKey, verdict }: Report): Tone => (needsKey ? "caution" : VERDICT_TONES[verdict]);

export const findingTone = (finding: Finding): Tone =>
  finding.support === "full" ? "full" : SEVERITY_TONES[severityOf(finding.concerns)];

/**
 * Whether the file comes from the server whose key the reader supplied. The verdict alone cannot tell us this, because
 * a mismatched attachment overrides the verdict that would show it.
 */
export const isServerChecked = ({ findings }: Report): boolean =>
  findings.some(({ topic, support }) => topic === "server" && support === "full");

/** Renders a line such as "File 2: deal.jsonl". */
export const fileNameView = (label: string, name: string): HTMLElement =>
  element("p", { class: "report-file-name" }, `${label}: `, untrustedText(name));

/** Returns a button that takes the reader past the messages to their next step, if the verdict calls for one. */
export function nextStepButton(
  { verdict }: Report,
  summary: HTMLElement | undefined,
  onCompareFingerprint: (() => void) | undefined,
): Child {
  if (verdict === "key-unchecked")
    return onCompareFingerprint && button("Compare the fingerprint", () => onCompareFingerprint());
  if (verdict !== "has-warnings" || summary === undefined) return undefined;
  return button("Read the warnings", () => {
    summary.focus({ preventScroll: true });
    summary.scrollIntoView();
  });
}

/** Renders the line below the verdict. For a failed check it is the summary, which says what is wrong. */
export function caveatView({ verdict, caveat, summary, messages }: Report): HTMLElement {
  const isFailed = verdict === "failed";
  const hasTimes = !isFailed || messages.length > 0;
  return element("p", { class: "report-quiet" }, isFailed ? summary : caveat, hasTimes && ` ${TIME_ZONE_TEXT}`);
}

/**
 * Renders the coloured verdict box, which has at most three lines, and one line below it. Anything more belongs in the
 * summary, so that the first message is visible on a phone without scrolling.
 */
export function verdictView(report: Report, fileName: Child, nextStep?: Child): HTMLElement {
  const { verdict, headline, advice } = report;
  const tone = verdictTone(report);
  const size = headline.length > LONG_HEADLINE_LENGTH && "report-long";
  return element(
    "section",
    { class: "report-outcome", role: "group", tabindex: "-1", "aria-label": [headline, ...advice].join(". ") },
    fileName,
    element(
      "div",
      { class: "report-verdict", "data-tone": tone, "data-testid": "verdict", "data-verdict": verdict },
      // A question mark would cast doubt on the signatures, which a grey verdict confirms.
      element("h2", { class: size, "data-sign": tone !== "open" && SIGNS[tone] }, headline),
      ...advice.map((line) => element("p", {}, withoutTimeZone(line))),
    ),
    nextStep,
    caveatView(report),
  );
}
