/** The line under a post that shows its way to the certificate: a circle fills for each member that has signed, or has stored. */
import { element, setAttribute, setText } from "../shared/dom.js";
import { nameOf } from "./addresses.js";
import { avatar, labelOf } from "./people.js";
import type { PostState } from "./post.js";
import { listed } from "./words.js";

/** A larger group gets a count in place of circles. */
const CIRCLES_MAX = 6;

export class Receipt {
  readonly element: HTMLElement;
  readonly #signed: Step;
  readonly #stored: Step;
  readonly #outcome = element("span", { class: "outcome", "data-testid": "outcome" });

  constructor(members: readonly string[], own: string) {
    this.#signed = new Step("Signed", members, own);
    this.#stored = new Step("Stored", members, own);
    // Screen readers announce new posts, but not each signature.
    const attributes = { class: "receipt", "aria-live": "off", "data-testid": "proof-summary" };
    this.element = element("summary", attributes, this.#signed.element, this.#stored.element, this.#outcome);
  }

  update(post: PostState): void {
    this.#signed.update(post.signedBy);
    this.#stored.update(post.storedBy);
    setText(this.#outcome, outcomeOf(post));
  }
}

function outcomeOf({ stage, signedBy, storedBy, needed }: PostState): string {
  if (stage === "certified" || needed === undefined) return "Certified";
  if (stage === "sent") return "Sent, not certified";
  if (stage === "recorded" || signedBy.length === 0) return "Sending";
  const missing = stage === "stored" ? needed.votes - storedBy.length : needed.signatures - signedBy.length;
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
