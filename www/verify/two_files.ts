/** Lays out the comparison of two exports: how they relate, and the messages that only one of them has. */
import type { Report } from "@conclave/client/verify";
import { element } from "../shared/dom.js";
import type { Comparison } from "./comparison.js";
import type { Pictures } from "./pictures.js";
import { postsView } from "./posts.js";
import { isServerChecked, untrusted } from "./views.js";

/** A file with its report. */
export interface CheckedExport {
  readonly file: File;
  readonly report: Report;
  readonly pictures: Pictures;
}

export type TwoExports = readonly [CheckedExport, CheckedExport];

const UNCHECKED = "The server has not been checked yet, so anyone could have made both files.";

/** Only a file's own verdict can be green. */
const TONES: Record<Comparison["kind"], string> = {
  same: "conditional",
  longer: "conditional",
  conflict: "bad",
  "two-keys": "partial",
  unrelated: "partial",
};

export function comparisonView(both: TwoExports, { kind, headline, summary, notes }: Comparison): HTMLElement {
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
    ...both.map(({ file }, index) => element("p", { class: "file-name" }, `File ${index + 1}: `, untrusted(file.name))),
    element(
      "div",
      { class: `verdict ${TONES[kind]}` },
      element("h2", { id: "comparison" }, headline),
      element("p", {}, summary),
      isUnchecked ? element("p", { class: "remark" }, UNCHECKED) : null,
    ),
    ...notes.map((note) => element("p", { class: "remark" }, note)),
  );
}

/** The messages that only one file has come first, because the reader is looking for them. */
export function comparedPostsView(both: TwoExports, { kind, shared, main }: Comparison): HTMLElement[] {
  const { report, pictures } = both[main];
  if (kind === "same" || kind === "unrelated") return postsView(report, pictures);
  return [
    ...both.flatMap((one, index) =>
      postsView(one.report, one.pictures, {
        id: `only-${index + 1}`,
        title: `Only in file ${index + 1}`,
        start: shared,
      }),
    ),
    ...postsView(report, pictures, { id: "messages", title: "In both files", start: 0, end: shared }),
  ];
}
