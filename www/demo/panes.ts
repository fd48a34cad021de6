/**
 * The demo's three panes. A wide window shows them side by side, and a narrow window shows only the one selected with
 * `showPane`. See styles/room.css.
 */
import { element } from "../shared/dom.js";

export type Pane = "list" | "posts" | "details";

/** The browser API that handles Android's Back gesture and the Escape key. Not all browsers support it. */
declare const CloseWatcher: (new () => EventTarget & { destroy(): void }) | undefined;
let back: InstanceType<NonNullable<typeof CloseWatcher>> | undefined;

export function showPane(pane: Pane): void {
  document.body.dataset["pane"] = pane;
  // Make the Back gesture return from the details pane to the posts pane instead of leaving the demo.
  back?.destroy();
  back = pane === "details" && typeof CloseWatcher === "function" ? new CloseWatcher() : undefined;
  back?.addEventListener("close", () => showPane("posts"));
  // If the focused control is now hidden, focus the new pane so that keyboard and screen reader users do not lose their
  // place.
  const focused = document.activeElement;
  if (focused === document.body || focused?.getClientRects().length === 0)
    document.getElementById(`${pane}-pane`)?.focus();
}

/**
 * Creates a button that switches to `pane`. The button is hidden when the window is wide enough to show that pane
 * already.
 */
export function paneButton(pane: Pane, ...label: readonly (Node | string)[]): HTMLElement {
  const button = element("button", { type: "button", class: `to-${pane}`, "data-testid": `to-${pane}` }, ...label);
  button.addEventListener("click", () => showPane(pane));
  return button;
}
