/**
 * A wide window shows three panes side by side. A narrow one shows the pane that is chosen here; see styles/room.css.
 */
import { element } from "../shared/dom.js";

export type Pane = "list" | "posts" | "details";

/** Receives Android's Back gesture and the Escape key. Some browsers lack it. */
declare const CloseWatcher: (new () => EventTarget & { destroy(): void }) | undefined;
let back: InstanceType<NonNullable<typeof CloseWatcher>> | undefined;

export function showPane(pane: Pane): void {
  document.body.dataset["pane"] = pane;
  // Back leads from the details to the posts. Otherwise it would leave the demo.
  back?.destroy();
  back = pane === "details" && typeof CloseWatcher === "function" ? new CloseWatcher() : undefined;
  back?.addEventListener("close", () => showPane("posts"));
  // Keyboards and screen readers would lose their place with a control that is now hidden.
  const focused = document.activeElement;
  if (focused === document.body || focused?.getClientRects().length === 0)
    document.getElementById(`${pane}-pane`)?.focus();
}

/** A button that leads to a pane. It is hidden in windows that show the pane anyway. */
export function paneButton(pane: Pane, ...label: readonly (Node | string)[]): HTMLElement {
  const button = element("button", { type: "button", class: `to-${pane}`, "data-testid": `to-${pane}` }, ...label);
  button.addEventListener("click", () => showPane(pane));
  return button;
}
