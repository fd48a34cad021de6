/** Builds the elements of a report. Strings are always inserted as text, never as markup. */
import { markHidden } from "../../rules/content/hidden_text.js";

/** An element's child. `false` and `undefined` are skipped, so that a child can be conditional. */
export type Child = Node | string | false | undefined;

/** Creates an element. An attribute whose value is `false` or `undefined` is omitted. */
export function element<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  attributes: Readonly<Record<string, string | false | undefined>> = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[K] {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) if (typeof value === "string") made.setAttribute(name, value);
  made.append(...children.filter((child) => child !== false && child !== undefined));
  return made;
}

/** Renders untrusted text, such as a file name, with its direction isolated and its hidden characters marked. */
export const untrustedText = (text: string): HTMLElement => element("bdi", {}, markHidden(text));

/** Creates a button that is hidden in print. */
export function button(label: string, onClick: () => void): HTMLButtonElement {
  const made = element("button", { type: "button", class: "report-button" }, label);
  made.addEventListener("click", onClick);
  return made;
}
