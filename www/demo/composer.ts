/** The form for a new post. */
import { type Address, type Endpoint, SendError, withContext } from "@conclave/client";

import { element } from "../shared/dom.js";
import { clearFailure, showFailure } from "./alert.js";

/** The `keyCode` of a key that an input method has handled (UI Events, "Legacy key models"). */
const INPUT_METHOD_KEY_CODE = 229;

/** Safari ends a composition before the `keydown` of the Enter that ended it, so `isComposing` alone misses that key. */
function isFromInputMethod(event: KeyboardEvent): boolean {
  return event.isComposing || event.keyCode === INPUT_METHOD_KEY_CODE;
}

/**
 * Sends a post. `after` is the hash of the last post of another member that its author was shown. A post that is recorded but must
 * wait is no failure: it is shown as pending.
 */
export async function say(endpoint: Endpoint, address: Address, text: string, after: string | null): Promise<void> {
  await endpoint.send(address, withContext(text, { at: endpoint.now(), after })).catch((failure: unknown) => {
    if (!(failure instanceof SendError && failure.code === "delivery-pending")) throw failure;
  });
}

type Deliver = (text: string, after: string | null) => Promise<void>;

export class Composer {
  readonly element: HTMLFormElement;
  readonly #input = element("textarea", {
    rows: "1",
    dir: "auto",
    placeholder: "Write a post",
    enterkeyhint: "send",
    "aria-label": "Your post",
    "aria-describedby": "post-hint",
    "data-testid": "post-input",
  });
  readonly #deliver: Deliver;
  readonly #lastShown: () => string | null;
  /** The last post shown when the draft was begun. A later one can arrive an instant before the Enter key. */
  #draftAfter: string | null | undefined;

  /** `lastShown` returns the hash of the last post of another member that the user could see. */
  constructor(
    deliver: Deliver,
    lastShown: () => string | null,
    suggestions: readonly string[],
    option: HTMLElement | undefined,
  ) {
    this.#deliver = deliver;
    this.#lastShown = lastShown;
    const chips = suggestions.map((text) => {
      const chip = element("button", { type: "button" }, text);
      chip.addEventListener("click", () => this.#send(text, lastShown()));
      return chip;
    });
    const submit = element("button", { class: "primary", "aria-label": "Send", "data-testid": "post-submit" }, "↑");
    // The field keeps the focus, so a phone's keyboard stays open.
    submit.addEventListener("mousedown", (event) => event.preventDefault());
    const keys = element("p", { id: "post-hint", class: "hint" }, "Shift + Enter for a new line");
    this.element = element(
      "form",
      { class: "composer", "data-testid": "post-form" },
      chips.length === 0
        ? null
        : element("div", { class: "chips", role: "group", "aria-label": "Suggested posts" }, ...chips),
      element("div", { class: "field" }, this.#input, submit),
      element("div", { class: "options" }, option, keys),
    );
    this.element.addEventListener("submit", (event) => {
      event.preventDefault();
      const text = this.#input.value;
      if (text.trim() === "") return;
      const after = this.#draftAfter === undefined ? lastShown() : this.#draftAfter;
      this.#setText("");
      this.#send(text, after);
    });
    this.#input.addEventListener("input", () => this.#onEdit());
    this.#input.addEventListener("keydown", (event) => {
      if (event.key !== "Enter" || event.shiftKey || isFromInputMethod(event)) return;
      event.preventDefault();
      this.element.requestSubmit();
    });
  }

  /** Focuses the field, except on a touch screen, where the keyboard would cover the posts. */
  focus(): void {
    if (!matchMedia("(pointer: coarse)").matches) this.#input.focus();
  }

  #send(text: string, after: string | null): void {
    clearFailure();
    this.#deliver(text, after).catch((failure: unknown) => {
      // Restore the rejected text, unless the user has started typing again.
      if (this.#input.value === "") this.#setText(text);
      showFailure(failure);
    });
  }

  #setText(text: string): void {
    this.#input.value = text;
    this.#onEdit();
  }

  #onEdit(): void {
    if (this.#input.value === "") this.#draftAfter = undefined;
    else if (this.#draftAfter === undefined) this.#draftAfter = this.#lastShown();
    this.#input.style.height = "";
    if (this.#input.value !== "") this.#input.style.height = `${this.#input.scrollHeight}px`;
  }
}
