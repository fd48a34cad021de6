/** The agent's side: its call as code, how far the request has come, and what the call returns. */
import type { ApprovalOptions, ApprovalResult, AskedApproval } from "@conclave/approvals";

import { element, setText } from "../../shared/dom.js";
import { counted } from "../words.js";
import { faceOf, labelOf } from "./cast.js";

const EUROS = 400;

/** The options of a new request. The amount can be edited only if one approval is enough. */
export function refund(need: number): ApprovalOptions {
  return {
    key: `refund-${Date.now().toString(36)}`,
    text: "Refund the lost parcel?",
    input: { euros: EUROS },
    need,
    ...(need === 1 && { editable: { euros: { type: "number", minimum: 1, maximum: EUROS } } }),
  };
}

export class CallView {
  readonly #code = element("code", { "data-testid": "call" });
  readonly #status = element("p", { role: "status", tabindex: "-1", "data-testid": "call-status" });
  readonly #members = element("ul", { class: "members" });
  readonly #result = element("code", { "data-testid": "result" });
  readonly #buttons = element("div", { class: "row" });
  readonly element = element(
    "div",
    { class: "call" },
    element("figure", { class: "code" }, element("figcaption", {}, "The shop runs"), element("pre", {}, this.#code)),
    element("div", { class: "card" }, this.#status, this.#members, element("pre", {}, this.#result), this.#buttons),
  );
  readonly #states = new Map<string, HTMLElement>();

  /** Shows the very arguments of the call. */
  begin(to: readonly string[], options: ApprovalOptions): void {
    const team = `const team = [\n${to.map((address) => `  ${literal(address)},\n`).join("")}];`;
    highlight(
      this.#code,
      `${team}\nconst { outcome, input } =\n  await requestApproval(shop, team, ${fields(options, "  ")});`,
    );
    this.#result.replaceChildren(element("span", { class: "quiet" }, "outcome: …\ninput: …"));
    this.#setStatus("open", "Signing the request…");
    const rows = to.map((address) => {
      const label = labelOf(address);
      const state = element("span", { class: "hint" });
      this.#states.set(address, state);
      return element("li", { "data-testid": `progress-${label}` }, faceOf(label), element("strong", {}, label), state);
    });
    this.#members.replaceChildren(...rows);
  }

  update({ status, need, decisions, addressees }: AskedApproval): void {
    const approvals = decisions.filter(({ verdict }) => verdict === "approve").length;
    if (status === "open") this.#setStatus(status, `Waiting: ${approvals} of ${counted(need, "approval")}`);
    for (const { address, state } of addressees) {
      const verdict = decisions.find(({ by }) => by === address)?.verdict;
      const text = verdict ?? (status === "open" ? state : "ended");
      const target = this.#states.get(address);
      if (target !== undefined) setText(target, STATE_TEXTS[text]);
    }
  }

  end({ outcome, input }: ApprovalResult): void {
    this.#setStatus(outcome, OUTCOME_TEXTS[outcome]);
    highlight(this.#result, `outcome: ${literal(outcome)}\ninput: ${literal(input)}`);
  }

  /** A call that has returned keeps its outcome. */
  fail(): void {
    if (this.#status.dataset["status"] === "open") this.#setStatus("failed", "The call has failed");
  }

  /** Replaces the buttons. If one of them had the keyboard's focus, the status gets it. */
  offer(...buttons: readonly HTMLElement[]): void {
    if (this.#buttons.contains(document.activeElement)) this.#status.focus({ preventScroll: true });
    this.#buttons.replaceChildren(...buttons);
  }

  #setStatus(status: AskedApproval["status"] | "failed", text: string): void {
    this.#status.dataset["status"] = status;
    setText(this.#status, text);
  }
}

const STATE_TEXTS = {
  "no-device": "has no device",
  waiting: "not sent yet",
  "not-sent": "not sent",
  sent: "request sent",
  stored: "has the request",
  decided: "has decided",
  unknown: "not known",
  approve: "has approved",
  reject: "has rejected",
  ended: "no decision counted",
} as const;

const OUTCOME_TEXTS: Record<ApprovalResult["outcome"], string> = {
  approved: "Approved: the shop may pay",
  edited: "Approved, with another amount",
  rejected: "Rejected: one no is enough",
  withdrawn: "Withdrawn by the shop",
  expired: "Expired",
};

/** A value as JavaScript, on one line. */
function literal(value: unknown): string {
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const entries = Object.entries(value).map(([key, inner]) => `${key}: ${literal(inner)}`);
  return `{ ${entries.join(", ")} }`;
}

/** An object as JavaScript, with a line for each field. */
function fields(value: object, indent: string): string {
  const lines = Object.entries(value).map(([key, inner]) => `${indent}  ${key}: ${literal(inner)},\n`);
  return `{\n${lines.join("")}${indent}}`;
}

/** Each group is named after a colour of shared/prose.css. The last alternative takes all other text. */
const TOKENS =
  /(?<string>"[^"]*")|(?<keyword>const|await)|(?<title>\w+(?=\())|(?<attr>\w+(?=:))|(?<number>\d+)|\w+|[^\w"]+/g;

function highlight(target: HTMLElement, code: string): void {
  const parts = [...code.matchAll(TOKENS)].map(({ 0: text, groups = {} }) => {
    const kind = Object.keys(groups).find((name) => groups[name] !== undefined);
    return kind === undefined ? text : element("span", { class: `hljs-${kind}` }, text);
  });
  target.replaceChildren(...parts);
}
