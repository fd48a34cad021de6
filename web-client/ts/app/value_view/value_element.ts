/** A page without React must show a signed value as safely as a component does. `valueElement` draws it with the DOM. */
import type { JsonValue } from "../../rules/types.js";
import { adoptStyles, VALUE_STYLES } from "./styles.js";
import { MARK_WORDS, type MarkWords, ValueView } from "./value_view.js";

/** `HTMLElement`, written so that a program without the DOM's types still compiles. @inline */
export type PageElement = typeof globalThis extends { HTMLElement: { prototype: infer Type } } ? Type : never;

function create(tag: string, props: Record<string, string>, ...children: (HTMLElement | string)[]): HTMLElement {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(props)) element.setAttribute(name === "className" ? "class" : name, value);
  element.append(...children);
  return element;
}

/**
 * Returns an element that shows a value as `<ApprovalCard>` does: whole, as labelled fields, and with a mark for each character that
 * a person cannot see. Pass the value as it was signed, without marks. It needs a page, and adds its styles to the `document`.
 *
 * @example
 * ```ts
 * article.append(valueElement(request.signed.text), valueElement(request.signed.input ?? {}));
 * ```
 */
export function valueElement(value: JsonValue, words: Partial<MarkWords> = {}): PageElement {
  adoptStyles(document, VALUE_STYLES);
  const view = new ValueView(create, { ...MARK_WORDS, ...words });
  return create("div", { className: "conclave-value" }, view.value(value));
}
