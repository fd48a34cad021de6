/** Puts a rendered report on a page, and expands everything that is collapsed before the page is printed. */
import { adoptStyles, styleRootOf } from "../adopt_styles.js";
import { type Child, element } from "./dom.js";
import type { Container } from "./options.js";
import { REPORT_STYLES } from "./styles.js";

/** Maps each section that is rendered in stages to a function that renders the rest of it. */
const completions = new WeakMap<Element, () => void>();
/** The documents and shadow roots that have a `beforeprint` listener. One each lets a removed report be collected. */
const watchedRoots = new WeakSet<Document | ShadowRoot>();

export function completeBeforePrint(section: HTMLElement, complete: () => void): void {
  completions.set(section, complete);
}

function expandReports(root: Document | ShadowRoot): void {
  for (const section of root.querySelectorAll(".conclave-report section")) completions.get(section)?.();
  for (const details of root.querySelectorAll<HTMLDetailsElement>(".conclave-report details")) details.open = true;
}

/** Replaces the contents of `container` with a report that consists of `sections`. */
export function mount(container: Container, sections: readonly Child[]): void {
  const parent = container as Element;
  adoptStyles(parent, REPORT_STYLES);
  parent.replaceChildren(element("div", { class: "conclave-report", lang: "en", dir: "ltr" }, ...sections));
  const root = styleRootOf(parent);
  if (watchedRoots.has(root)) return;
  watchedRoots.add(root);
  parent.ownerDocument.defaultView?.addEventListener("beforeprint", expandReports.bind(undefined, root));
}
