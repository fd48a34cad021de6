/** Renders the comparison of two exports: how they relate, and the messages that appear in only one of them. */
import type { Report } from "@conclave/client/verify";
import { element } from "../shared/dom.js";
import { type Comparison, isDisputed } from "./comparison.js";
import type { Pictures } from "./pictures.js";
import { postsView, type Range } from "./posts.js";
import { isServerChecked, untrustedText } from "./views.js";

export interface CheckedExport {
  readonly file: File;
  readonly report: Report;
  readonly pictures: Pictures;
}

export type TwoExports = readonly [CheckedExport, CheckedExport];

const UNCHECKED = "The server has not been checked yet, so anyone could have made both files.";

/** The colour class for each kind of comparison. None is green, which is reserved for a file's own verdict. */
const TONES: Record<Comparison["kind"], string> = {
  same: "conditional",
  longer: "conditional",
  conflict: "bad",
  "two-keys": "caution",
  unrelated: "caution",
};

export function comparisonView(both: TwoExports, comparison: Comparison): HTMLElement {
  const { kind, headline, summary } = comparison;
  const isUnchecked = kind !== "unrelated" && !both.every(({ report }) => isServerChecked(report));
  return element(
    "section",
    {
      class: "outcome",
      tabindex: "-1",
      "aria-labelledby": "comparison",
      "data-testid": "comparison",
      "data-comparison": kind,
    },
    ...both.map(({ file }, index) =>
      element("p", { class: "file-name" }, `File ${index + 1}: `, untrustedText(file.name)),
    ),
    element(
      "div",
      { class: `verdict ${TONES[kind]}` },
      element("h2", { id: "comparison" }, headline),
      element("p", {}, summary),
      isUnchecked ? element("p", { class: "remark" }, UNCHECKED) : null,
    ),
    // Show the caveat here for disputed files, because it normally appears with a file's verdict, and their verdicts
    // are hidden.
    isDisputed(comparison) ? element("p", { class: "remark quiet" }, both[0].report.caveat) : null,
  );
}

/** Returns the ranges of a file's messages that the other file lacks: those before the overlap, and those after it. */
function exclusiveRanges({ report }: CheckedExport, index: 0 | 1, { starts, shared }: Comparison): Range[] {
  const id = `only-${index + 1}`;
  const title = `Only in file ${index + 1}`;
  const start = starts[index];
  const later = { id, title, start: start + shared, end: report.messages.length };
  if (start === 0) return [later];
  return [
    { id: `${id}-earlier`, title: `${title}: earlier messages`, start: 0, end: start },
    { ...later, title: `${title}: later messages` },
  ];
}

function sharedRange({ starts, shared, main }: Comparison): Range {
  const title = starts[0] === starts[1] ? "In both files" : `In both files, numbered as in file ${main + 1}`;
  return { id: "messages", title, start: starts[main], end: starts[main] + shared };
}

/**
 * Renders the messages of both files. Those that appear in only one file come first, because they are what the reader
 * is looking for.
 */
export function comparedPostsView(both: TwoExports, comparison: Comparison): HTMLElement[] {
  const { kind, main } = comparison;
  if (kind === "same" || kind === "unrelated") return postsView(both[main].report, both[main].pictures);
  const sections = [
    ...([0, 1] as const).flatMap((index) =>
      exclusiveRanges(both[index], index, comparison).map((range) => ({ ...both[index], range })),
    ),
    { ...both[main], range: sharedRange(comparison) },
  ].filter(({ range }) => range.start < range.end);
  return sections.flatMap(({ report, pictures, range }, index) =>
    postsView(report, pictures, { ...range, isFollowed: index < sections.length - 1 }),
  );
}
