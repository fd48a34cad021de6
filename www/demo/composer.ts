/** The form for a new post. */
import type { ConversationView, Row } from "@conclave/client/app";

import { element } from "../shared/dom.js";
import { clearFailure, showFailure } from "./alert.js";
import { FileCard } from "./files.js";

/** The `keyCode` of a key that an input method has handled (UI Events, "Legacy key models"). */
const INPUT_METHOD_KEY_CODE = 229;

/** Safari ends a composition before the `keydown` of the Enter that ended it, so `isComposing` alone misses that key. */
function isFromInputMethod(event: KeyboardEvent): boolean {
  return event.isComposing || event.keyCode === INPUT_METHOD_KEY_CODE;
}

interface Attachment {
  readonly file: File;
  readonly card: FileCard;
}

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
  /** The file of the next post, after those that are being uploaded. */
  readonly #cards = element("div", { class: "files", "data-testid": "attachments" });
  readonly #deliver: ConversationView["send"];
  readonly #shown: () => readonly Row[];
  /** The rows that were shown when the draft was begun. A later one can arrive an instant before the Enter key. */
  #shownAtDraft: readonly Row[] | undefined;
  #attached: Attachment | undefined;

  /** `shown` returns the rows that the user could see. `options` stand below the field. */
  constructor(
    deliver: ConversationView["send"],
    shown: () => readonly Row[],
    suggestions: readonly string[],
    options: readonly (HTMLElement | undefined)[],
  ) {
    this.#deliver = deliver;
    this.#shown = shown;
    const chips = suggestions.map((text) => {
      const chip = element("button", { type: "button" }, text);
      chip.addEventListener("click", () => this.#send(text, shown()));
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
      this.#cards,
      element("div", { class: "field" }, ...this.#filePicker(), this.#input, submit),
      element("div", { class: "options" }, ...options, keys),
    );
    this.element.addEventListener("submit", (event) => {
      event.preventDefault();
      const text = this.#input.value;
      const attached = this.#attached;
      const rows = this.#shownAtDraft;
      if (rows === undefined || (text.trim() === "" && attached === undefined)) return;
      this.#attached = undefined;
      this.#setText("");
      void this.#send(text, rows, attached);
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

  #filePicker(): HTMLElement[] {
    const picker = element("input", { type: "file", hidden: true, "data-testid": "file-input" });
    const button = element(
      "button",
      { type: "button", class: "attach", "aria-label": "Attach a file", title: "Attach a file" },
      "+",
    );
    button.addEventListener("click", () => picker.click());
    picker.addEventListener("change", () => {
      const [file] = picker.files ?? [];
      // Otherwise choosing the same file again would cause no event.
      picker.value = "";
      if (file === undefined) return;
      this.#attach({ file, card: new FileCard(file, "Remove", () => (this.#attach(undefined), this.focus())) });
      this.focus();
    });
    return [button, picker];
  }

  #attach(attachment: Attachment | undefined): void {
    this.#attached?.card.element.remove();
    this.#attached = attachment;
    if (attachment !== undefined) this.#cards.append(attachment.card.element);
    this.#onEdit();
  }

  async #send(text: string, shown: readonly Row[], attached?: Attachment): Promise<void> {
    clearFailure();
    const isSent =
      attached === undefined
        ? await this.#deliver(text, { shown }).then(() => true, showFailure)
        : await attached.card.run((transfer) => this.#deliver(text, { shown, files: [attached.file], ...transfer }));
    attached?.card.element.remove();
    if (isSent) return;
    // Put back what was refused, unless the user has replaced it.
    if (this.#input.value === "") this.#setText(text);
    if (this.#attached === undefined) this.#attach(attached);
  }

  #setText(text: string): void {
    this.#input.value = text;
    this.#onEdit();
  }

  #onEdit(): void {
    if (this.#input.value === "" && this.#attached === undefined) this.#shownAtDraft = undefined;
    else this.#shownAtDraft ??= this.#shown();
    this.#input.style.height = "";
    if (this.#input.value !== "") this.#input.style.height = `${this.#input.scrollHeight}px`;
  }
}
