/** Renders the comparison of two exports: how they relate, and the messages that appear in only one of them. */
import { type Comparison, compare } from "../comparison.js";
import type { Report } from "../report.js";
import { AppContent } from "./app_content.js";
import { appendixView, attachmentsView, fullAppendixView, identifiersView, limitsView } from "./appendix.js";
import { type Child, element } from "./dom.js";
import { membersView } from "./members.js";
import { type MessageSource, messagesView, type Range } from "./messages.js";
import { mount } from "./mount.js";
import { checkRenderArguments, type Container, type RenderOptions } from "./options.js";
import { Pictures } from "./pictures.js";
import { signersView } from "./signers.js";
import { checkingStepsView, summaryView } from "./summary.js";
import {
  caveatView,
  fileNameView,
  isServerChecked,
  nextStepButton,
  type Tone,
  verdictTone,
  verdictView,
} from "./verdict.js";

/**
 * An export's report and the name of its file.
 * @inline
 */
interface NamedReport {
  readonly report: Report;
  readonly fileName: string;
}

/** One of the two files. `label` is "File 1" or "File 2". */
type Side = MessageSource & NamedReport & { readonly label: string };
type Sides = readonly [Side, Side];

const UNCHECKED = "The server has not been checked yet, so anyone could have made both files.";

/** The colour for each kind of comparison. None is green, which is reserved for a file's own verdict. */
const TONES: Record<Comparison["kind"], Tone> = {
  same: "conditional",
  longer: "conditional",
  conflict: "bad",
  "two-keys": "caution",
  invalid: "caution",
  unrelated: "caution",
};

/**
 * Like {@link renderReport}, but compares two exports, such as those of the two sides of a dispute. Resolves to the
 * report that the page shows in most detail.
 *
 * Exported for Conclave's own tools. It may change or be removed in any release.
 *
 * @beta
 */
export async function renderComparison(
  container: Container,
  [first, second]: readonly [NamedReport, NamedReport],
  options: Pick<RenderOptions, "files" | "onCompareFingerprint" | "signal"> = {},
): Promise<Report> {
  const toSide = ({ report, fileName }: NamedReport, label: string): Side => {
    checkRenderArguments(container, report, { ...options, fileName });
    return { report, fileName, label, pictures: new Pictures(report, options.files), app: new AppContent(report, {}) };
  };
  const sides = [toSide(first, "File 1"), toSide(second, "File 2")] as const;
  options.signal?.throwIfAborted();
  const comparison = compare(first.report, second.report);
  mount(container, [comparisonView(sides, comparison), ...bodyView(sides, comparison, options.onCompareFingerprint)]);
  for (const { pictures } of sides) await pictures.draw(options.signal);
  return sides[comparison.main].report;
}

function comparisonTone(sides: Sides, { kind, hasOtherWarnings }: Comparison): Tone {
  if (sides.some(({ report }) => report.verdict === "failed" && verdictTone(report) === "bad")) return "bad";
  return hasOtherWarnings ? "caution" : TONES[kind];
}

function comparisonView(sides: Sides, comparison: Comparison): HTMLElement {
  const { kind, headline, summary } = comparison;
  const isCompared = kind !== "unrelated" && kind !== "invalid";
  const isUnchecked = isCompared && !sides.every(({ report }) => isServerChecked(report));
  return element(
    "section",
    {
      class: "report-outcome",
      role: "group",
      tabindex: "-1",
      "aria-label": headline,
      "data-testid": "comparison",
      "data-comparison": kind,
    },
    ...sides.map(({ label, fileName }) => fileNameView(label, fileName)),
    element(
      "div",
      { class: "report-verdict", "data-tone": comparisonTone(sides, comparison) },
      element("h2", {}, headline),
      element("p", {}, summary),
      isUnchecked && element("p", {}, UNCHECKED),
    ),
  );
}

/** Renders everything below the comparison's own box. */
function bodyView(sides: Sides, comparison: Comparison, onCompareFingerprint: (() => void) | undefined): Child[] {
  const { kind, notes } = comparison;
  const main = sides[comparison.main];
  const { report } = main;
  // The valid file's verdict is withheld, because a reader could take it for the verdict on both.
  if (kind === "invalid")
    return sides
      .filter((side) => side.report.verdict === "failed")
      .flatMap((side) => [
        verdictView(side.report, fileNameView(side.label, side.fileName)),
        appendixView(identifiersView(side.report)),
      ]);
  const messages = comparedMessagesView(sides, comparison);
  const shown = kind === "same" || kind === "unrelated" ? [main] : sides;
  const attachments = shown.map((side) => attachmentsView(side, side.label));
  // One of the files may be forged. Both verdicts are withheld, because each file can still pass on its own.
  if (kind === "conflict" || kind === "two-keys") {
    const signers = sides.map((side) => signersView(side, side.label));
    return [
      caveatView(report),
      ...messages,
      summaryView(undefined, notes),
      checkingStepsView(),
      appendixView(...signers, ...attachments, limitsView(report), identifiersView(report)),
    ];
  }
  const summary = summaryView(report, notes);
  return [
    verdictView(report, fileNameView(main.label, main.fileName), nextStepButton(report, summary, onCompareFingerprint)),
    membersView(main),
    ...messages,
    summary,
    checkingStepsView(),
    fullAppendixView(main, attachments, main.label),
  ];
}

/** Returns the ranges of a file's messages that the other file lacks: those before the overlap, and those after it. */
function exclusiveRanges({ report }: Side, index: 0 | 1, { starts, shared }: Comparison): Range[] {
  const title = `Only in file ${index + 1}`;
  const start = starts[index];
  const later = { title, start: start + shared, end: report.messages.length };
  if (start === 0) return [later];
  return [
    { title: `${title}: earlier messages`, start: 0, end: start },
    { ...later, title: `${title}: later messages` },
  ];
}

function sharedRange({ starts, shared, main }: Comparison): Range {
  const title = starts[0] === starts[1] ? "In both files" : `In both files, numbered as in file ${main + 1}`;
  return { title, start: starts[main], end: starts[main] + shared };
}

/**
 * Renders the messages of both files. Those that appear in only one file come first, because they are what the reader
 * is looking for.
 */
function comparedMessagesView(sides: Sides, comparison: Comparison): Child[] {
  const { kind, main } = comparison;
  if (kind === "same" || kind === "unrelated") return [messagesView(sides[main])];
  const exclusive = ([0, 1] as const).flatMap((index) =>
    exclusiveRanges(sides[index], index, comparison).map((range) => messagesView(sides[index], range)),
  );
  return [...exclusive, messagesView(sides[main], sharedRange(comparison))];
}
