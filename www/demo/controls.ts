/** Small UI elements shared by several parts of the demo. */
import { element } from "../shared/dom.js";
import { clearFailure, showFailure } from "./alert.js";

/**
 * Creates a button that calls `run`, shows any error, and ignores clicks while `run` is in progress. It uses
 * `aria-disabled` instead of `disabled`, because a disabled button loses focus.
 */
export function actionButton(label: string, testId: string, run: () => unknown): HTMLButtonElement {
  const button = element("button", { type: "button", "data-testid": testId }, label);
  button.addEventListener("click", async () => {
    if (button.hasAttribute("aria-disabled")) return;
    button.setAttribute("aria-disabled", "true");
    clearFailure();
    try {
      await run();
    } catch (failure) {
      showFailure(failure);
    }
    button.removeAttribute("aria-disabled");
  });
  return button;
}

export function section(title: string, ...children: readonly (HTMLElement | null)[]): HTMLElement {
  return element("section", {}, element("h2", {}, title), ...children);
}

export function hint(text: string): HTMLElement {
  return element("p", { class: "hint" }, text);
}
