/** The card must show what was signed, and nothing else. So each of these parts has no state, and draws its texts from `request.signed`. */
import { isObject, tidyProse } from "@conclave/client/extension";
import type { Edit } from "@conclave/client/verify";
import { createElement as h, type ReactNode } from "react";
import type { ApprovalDecision } from "../asking/result.js";
import type { Approval } from "../deciding/approval.js";
import { SaveButton } from "./buttons.js";
import { label, type Presenter } from "./presenter.js";

/** How many fields a folded card shows, and the longest JSON of one. A field is shown whole or not at all. */
const PREVIEW_MAX = { fields: 3, length: 48 };

/** A file's name is cut at 255 bytes. With a longer key, a receipt could lose its ending. */
const KEY_IN_NAME_MAX = 80;

export const fact = (words: string, ...content: ReactNode[]): ReactNode => h("div", {}, label(words), ...content);

const factRow = (...content: ReactNode[]): ReactNode => h("div", { className: "conclave-facts" }, ...content);

export function warningList({ isKnown, disguises }: Approval, { words }: Presenter): ReactNode {
  const sentences = [...(isKnown ? [] : [words.stranger]), ...disguises.map((one) => words.warning(one))];
  return sentences.map((sentence, key) => h("p", { key, className: "conclave-warning", dir: "auto" }, sentence));
}

export function fileList({ signed: { files } }: Approval, show: Presenter): ReactNode {
  const buttons = files.map((file) =>
    h(
      SaveButton,
      { className: "conclave-file", name: file.name, load: () => file.blob(), words: show.words },
      h("span", {}, show.text(file.name), label(show.size(file.size))),
    ),
  );
  return files.length > 0 && h("div", { className: "conclave-row" }, ...buttons);
}

export function receiptButton({ signed: { key }, receipt }: Approval, { words }: Presenter): ReactNode {
  const name = `receipt-${key.slice(0, KEY_IN_NAME_MAX).replace(/[^\p{L}\p{N}]+/gu, "-")}.json`;
  return h(SaveButton, { name, load: receipt, words }, words.saveReceipt);
}

export function terms({ signed: { to, key }, need, askedAt, expiresAt }: Approval, show: Presenter): ReactNode {
  const { words } = show;
  // With a frame around each name, one name cannot pass for two.
  const team = to.map((party) =>
    h("span", { className: to.length > 1 ? "conclave-party" : undefined }, show.party(party)),
  );
  return factRow(
    fact(words.team(need, to.length), ...team),
    fact(words.askedAt, show.time(askedAt)),
    fact(words.deadline, show.time(expiresAt)),
    fact(words.reference, show.text(key)),
  );
}

export function decisionRow({ by, verdict, note }: ApprovalDecision, show: Presenter): ReactNode {
  const { words } = show;
  return factRow(
    fact(verdict === "approve" ? words.approvedBy : words.rejectedBy, show.party(by)),
    note !== undefined && fact(words.note, show.text(tidyProse(note))),
  );
}

/** Tells ended requests apart that have the same text: by their time, some short fields with the edited ones first, and their key. */
export function summary(
  { signed: { input, key }, decidedAt, askedAt }: Approval,
  edit: Edit,
  show: Presenter,
): ReactNode {
  const pair = (name: ReactNode, value: ReactNode) => h("span", { className: "conclave-preview" }, name, value);
  const preview = Object.entries(isObject(input) ? { ...edit, ...input, ...edit } : {})
    .filter((field) => typeof field[1] !== "object" && JSON.stringify(field).length <= PREVIEW_MAX.length)
    .slice(0, PREVIEW_MAX.fields)
    .map(([name, value]) => pair(show.text(name), show.value(value)));
  const time = show.time(decidedAt ?? askedAt, "medium");
  return h(
    "summary",
    { className: "conclave-summary" },
    time,
    ...preview,
    pair(label(show.words.reference), show.text(key)),
  );
}
