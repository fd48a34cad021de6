/** Reports the events after which somebody else may be using the page. Outside a page, there are none. */
import type { LoginInput } from "./rules/login_state.js";

const RETURN_EVENTS = ["visibilitychange", "focus", "pageshow", "resume", "online"];

/**
 * The events that precede anything that a person does on the page. A screen reader sends only `click`, and dictation
 * only `beforeinput`.
 */
const USE_EVENTS = ["keydown", "pointerdown", "click", "beforeinput"];

/** Listens to a page's events, and knows which text the user has typed. */
export class PageEvents {
  readonly #page = globalThis.document as Document | undefined;
  readonly #listener: (input: LoginInput) => void;
  /** The text field that was last in use. The focus may since have moved to a Send button. */
  #field: WeakRef<HTMLInputElement | HTMLTextAreaElement> | undefined;

  constructor(listener: (input: LoginInput) => void) {
    this.#listener = listener;
    this.#update(globalThis.addEventListener);
  }

  /** The text in the field that is in use, or was last. */
  get draft(): string | undefined {
    const focused = this.#page?.activeElement;
    if (focused?.matches("textarea, input:read-write")) this.#field = new WeakRef(focused as HTMLInputElement);
    return this.#field?.deref()?.value;
  }

  stop(): void {
    this.#update(globalThis.removeEventListener);
  }

  // The events are captured, so that the draft is read before a key changes it or the app clears it, and because the
  // document's events do not bubble.
  #update(method: typeof addEventListener | undefined): void {
    for (const type of RETURN_EVENTS) method?.(type, this.#onReturn, true);
    for (const type of USE_EVENTS) method?.(type, this.#onUse, true);
  }

  readonly #onReturn = ({ type, target }: Event): void => {
    // Capturing also reports the `focus` of every element.
    const isBack = type === "focus" ? target === window : type !== "visibilitychange" || !this.#page?.hidden;
    if (isBack) this.#listener({ kind: "returned" });
  };

  readonly #onUse = (): void => this.#listener({ kind: "used", draft: this.draft });
}
