/**
 * Adds the styles of the chat or of a report to a page. Unlike a `<style>` element or a CSS file, a constructed style
 * sheet works under any Content Security Policy and needs no bundler.
 */

/** The source of each style sheet that {@link adoptStyles} has created. */
const sources = new WeakMap<CSSStyleSheet, string>();

/** Returns the shadow root that contains `node`, or else its document, even if `node` is not attached yet. */
export function styleRootOf(node: Element): Document | ShadowRoot {
  const root = node.getRootNode();
  return "adoptedStyleSheets" in root ? (root as Document | ShadowRoot) : node.ownerDocument;
}

/** Adds `css` to the document or shadow root of `node`, unless it is there already. */
export function adoptStyles(node: Element, css: string): void {
  const adopted = styleRootOf(node).adoptedStyleSheets as CSSStyleSheet[] | undefined;
  // A test runner's DOM may not implement `adoptedStyleSheets`.
  if (adopted === undefined || adopted.some((sheet) => sources.get(sheet) === css)) return;
  const sheet = new (node.ownerDocument.defaultView ?? window).CSSStyleSheet();
  sheet.replaceSync(css);
  sources.set(sheet, css);
  adopted.push(sheet);
}
