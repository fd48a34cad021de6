/** Shows the request of a receipt. Everything that a signer wrote stands inside a frame, and nothing else does. */
import type { ReceiptReport } from "@conclave/approvals/verify";
import { valueElement } from "@conclave/client/verify";
import { element } from "../shared/dom.js";

export function quotationsView(report: ReceiptReport): HTMLElement[] {
  const { quotations } = report;
  if (quotations.length === 0) return [];
  const rows = quotations.flatMap(({ label, kind, text, value, file }) => [
    element("dt", {}, label),
    element(
      "dd",
      {},
      element(
        "blockquote",
        {},
        value === undefined ? element("p", { class: kind, dir: "auto" }, text) : valueElement(value),
      ),
      file &&
        element("p", { class: file.status === "matches" ? "quiet" : "warning", "data-file": file.status }, file.text),
    ),
  ]);
  return [
    element(
      "section",
      { id: "request", "data-testid": "request" },
      element("h2", {}, "What was asked"),
      element("dl", { class: "quotations" }, ...rows),
    ),
  ];
}
