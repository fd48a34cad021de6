/** Draws the package's `<ApprovalCard>` in a page without React. This file is a bundle of its own. */
import { type Approval, ApprovalCard, type CardWords } from "@conclave/approvals/react";
import { createElement } from "react";
import { createRoot } from "react-dom/client";

/** Returns the function that draws a request into `place`, or a placeholder until there is one. */
export function cardIn(place: HTMLElement, words: Partial<CardWords>): (request: Approval | undefined) => void {
  const root = createRoot(place);
  return (request) =>
    root.render(
      request === undefined
        ? createElement("p", { className: "awaited" }, "No request yet.")
        : createElement(ApprovalCard, { request, words }),
    );
}
