/**
 * The line under a post: its time and its state. When asked, it also shows a circle for each member, which fills when that member has
 * signed, or has stored. See `.steps` in styles/posts.css.
 */
import type { HistoryEntry } from "@conclave/client";
import type { Row } from "@conclave/client/app";

import { element, setAttribute, setText } from "../shared/dom.js";
import { nameOf } from "./addresses.js";
import { avatar, labelOf } from "./people.js";
import { setTime } from "./time.js";
import { listed } from "./words.js";

/** A larger group gets a count in place of circles. */
const CIRCLES_MAX = 6;

export class Receipt {
  readonly element: HTMLElement;
  readonly #signed: Step;
  readonly #stored: Step;
  readonly #time = element("time", { "data-testid": "post-time" });
  readonly #outcome = element("span", { class: "outcome", "data-testid": "outcome" });

  constructor(members: readonly string[], own: string) {
    this.#signed = new Step("Signed", members, own);
    this.#stored = new Step("Stored", members, own);
    // Screen readers announce new posts, but not each signature.
    const attributes = { class: "receipt", "aria-live": "off", "data-testid": "proof-summary" };
    const steps = element("span", { class: "steps" }, this.#signed.element, this.#stored.element);
    this.element = element("summary", attributes, element("span", {}, this.#time, this.#outcome), steps);
  }

  update(row: Row): void {
    setTime(this.#time, row);
    setText(this.#outcome, outcomeOf(row));
    if (row.entry !== undefined) return;
    this.#signed.update(row.progress?.signedBy ?? []);
    this.#stored.update(row.progress?.storedBy ?? []);
  }

  showSigners({ actionSigners, durabilitySigners }: HistoryEntry): void {
    this.#signed.update(actionSigners.map(({ agent }) => agent));
    this.#stored.update(durabilitySigners.map(({ agent }) => agent));
  }
}

function outcomeOf({ status, error, progress }: Row): string {
  if (status === "certified") return "Certified";
  if (status === "failed") return `Not certified: ${error}`;
  if (progress?.stage === "sent") return "Sent, not certified";
  if (progress === undefined || progress.stage === "recorded" || progress.signedBy.length === 0) return "Sending";
  const { stage, signedBy, storedBy, signaturesNeeded, votesNeeded } = progress;
  const missing = stage === "stored" ? votesNeeded - storedBy.length : signaturesNeeded - signedBy.length;
  // Enough others may have signed while the author's own signature is still missing.
  return `Needs ${Math.max(missing, 1)} more`;
}

class Step {
  readonly element: HTMLElement;
  readonly #circles: ReadonlyMap<string, HTMLElement>;
  readonly #count = element("span");
  readonly #verb: string;
  readonly #own: string;

  constructor(verb: string, members: readonly string[], own: string) {
    this.#verb = verb;
    this.#own = own;
    this.#circles = new Map(members.map((name) => [name, avatar(name, labelOf(name, own))]));
    const marks = members.length > CIRCLES_MAX ? [this.#count] : this.#circles.values();
    this.element = element(
      "span",
      { class: "step", role: "img", "data-testid": verb.toLowerCase() },
      element("span", {}, verb),
      ...marks,
    );
  }

  update(addresses: readonly string[]): void {
    const names = addresses.map(nameOf);
    for (const [name, circle] of this.#circles) setAttribute(circle, "data-missing", !names.includes(name));
    setText(this.#count, `${names.length}/${this.#circles.size}`);
    const labels = [...this.#circles.keys()]
      .filter((name) => names.includes(name))
      .map((name) => labelOf(name, this.#own));
    this.element.title = `${this.#verb} by ${listed(labels) || "nobody yet"}`;
    this.element.setAttribute("aria-label", this.element.title);
  }
}
