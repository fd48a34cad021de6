/** Renders the coloured box at the top of a report, and defines the colours and symbols that the findings share. */
import type { Finding } from "../finding_types.js";
import { withCountedSignatures } from "../inactive_signers.js";
import type { Report } from "../report.js";
import { signedBySentences } from "../report_headline.js";
import { type Severity, severityOf } from "../severity.js";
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

/**
 * Returns the headline's nodes. If a grey headline has two sentences, only the first is bold, because the second is
 * routine whenever a member was offline. A headline with a warning is bold throughout.
 */
function headlineView({ verdict, headline, result }: Report): Child[] {
  const isGrey = verdict === "open-ended" && result?.signaturesValid;
  const sentences = isGrey ? signedBySentences(withCountedSignatures(result), true) : [];
  if (sentences.length < 2) return [headline];
  const lead = `${sentences[0]}. `;
  return [lead, element("span", { class: "report-routine" }, headline.slice(lead.length))];
}

/**
 * Renders the coloured verdict box, which has at most three lines, and one line below it. Anything more belongs in the
 * summary, so that the first message is visible on a phone without scrolling.
 */
export function verdictView(report: Report, fileName: Child, nextStep?: Child): HTMLElement {
  const { verdict, headline, advice, caveat, summary } = report;
  const tone = verdictTone(report);
  const size = headline.length > LONG_HEADLINE_LENGTH && "report-long";
  return element(
    "section",
    { class: "report-outcome", role: "group", tabindex: "-1", "aria-label": [headline, ...advice].join(". ") },
    fileName,
    element(
      "div",
      { class: "report-verdict", "data-tone": tone, "data-testid": "verdict", "data-verdict": verdict },
      element("h2", { class: size, "data-sign": SIGNS[tone] }, ...headlineView(report)),
      ...advice.map((line) => element("p", {}, line)),
    ),
    nextStep,
    // The summary of a failed check says what is wrong, so it stays with the verdict.
    element("p", { class: "report-quiet" }, verdict === "failed" ? summary : caveat),
  );
}
