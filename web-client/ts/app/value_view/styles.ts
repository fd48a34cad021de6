/**
 * A person must see all of a JSON value that she signs, such as the input of an approval. So none of these styles may clip, scroll or fold
 * one. The file also puts styles into a page.
 */

/**
 * An app sets `--conclave-NAME` on any ancestor. `--_NAME` is that value, or else the default. Each default is mixed with the text's
 * colour, so it is dark on a light page and light on a dark one. Our oldest browsers have no `light-dark()`.
 */
export const VALUE_STYLES = `
.conclave-card, .conclave-value, .conclave-chat, .conclave-conversations {
  --_background: var(--conclave-background, Canvas);
  --_text: var(--conclave-text, CanvasText);
  --_quiet: var(--conclave-quiet, color-mix(in srgb, #78867f 60%, var(--_text)));
  --_line: var(--conclave-line, color-mix(in srgb, var(--_text) 16%, transparent));
  --_literal: var(--conclave-literal, color-mix(in srgb, #2f84ff 60%, var(--_text)));
  --_warning: var(--conclave-warning, color-mix(in srgb, #b87400 60%, var(--_text)));
  --_accent: var(--conclave-accent, color-mix(in srgb, #1c9c74 60%, var(--_text)));
  --_danger: var(--conclave-danger, color-mix(in srgb, #ff4626 60%, var(--_text)));
  --_radius: var(--conclave-radius, 0.5rem);
  --_sunken: color-mix(in srgb, var(--_text) 4%, var(--_background));
  --_edge: color-mix(in srgb, var(--_text) 48%, var(--_background));
}
.conclave-text {
  display: inline-block; max-width: 100%; vertical-align: top; text-align: start;
  white-space: break-spaces; overflow-wrap: anywhere; hyphens: manual; text-transform: none;
  font-variant-ligatures: none;
}
/* In most other fonts, paypaI.com reads as paypal.com. */
.conclave-text:where(:not(h1 *, h2 *, h3 *)) { font-family: ui-monospace, Menlo, Consolas, monospace; font-size: 0.94em; }
.conclave-literal { color: var(--_literal); font-weight: 600; }
.conclave-blank { padding-inline: 0.15em; border-radius: 2px; background: color-mix(in srgb, currentColor 12%, transparent); }
.conclave-mark {
  display: inline-block; box-sizing: border-box; max-width: calc(100% - 4px); margin-inline: 2px; padding-inline: 0.3em;
  border: 1px solid; border-color: color-mix(in srgb, currentColor 35%, transparent); border-radius: 0.3em;
  background: color-mix(in srgb, currentColor 10%, transparent); color: var(--_warning);
  font: 500 0.75rem/1.35 system-ui, sans-serif;
}
.conclave-mark:not([data-mark="spaces"], [data-mark="hidden"]) { color: var(--_quiet); }

.conclave-fields, .conclave-list { display: block; margin: 0; padding: 0; list-style: none; counter-reset: conclave-item; }
.conclave-fields > div, .conclave-list > li { display: flex; flex-wrap: wrap; gap: 0.125rem 0.75rem; align-items: baseline; }
.conclave-fields > div + div, .conclave-list > li + li {
  margin-top: 0.45rem; padding-top: 0.45rem; border-top: 1px solid; border-color: var(--_line);
}
.conclave-fields > div > dt { min-width: min(32%, 9rem); max-width: 100%; margin: 0; color: var(--_quiet); font-size: 0.8125rem; font-weight: 400; }
.conclave-fields > div > dd { flex: auto; min-width: 0; margin: 0; overflow: visible; }
.conclave-fields > div > dd:has(dl, ol, textarea, input) { flex-basis: 100%; }
.conclave-list > li > * { flex: 1 11rem; min-width: 0; }
.conclave-list > li::before {
  counter-increment: conclave-item; content: counter(conclave-item);
  padding-inline: 0.45em; border-radius: 1em; background: var(--_line); font-size: 0.75rem;
}
/* The indent shrinks with the room, so that the deepest input still fits a phone. */
:is(.conclave-fields, .conclave-list) :is(.conclave-fields, .conclave-list) {
  margin-top: 0.125rem; padding-inline-start: clamp(1px, 100% - 12rem, 0.75rem);
  border-inline-start: 1px solid; border-color: var(--_line);
}
`;

const sheets = new WeakMap<CSSStyleSheet, string>();

/**
 * Adds styles to the document or shadow root of `node`, once. Unlike a `<style>` element, this works under any Content Security Policy.
 */
export function adoptStyles(node: Node, css: string): void {
  const root = node.getRootNode() as Partial<DocumentOrShadowRoot>;
  const page = node.ownerDocument ?? document;
  const adopted = root.adoptedStyleSheets ?? (page.adoptedStyleSheets as CSSStyleSheet[] | undefined);
  // The DOM of a test runner may have no style sheets.
  if (adopted === undefined || adopted.some((sheet) => sheets.get(sheet) === css)) return;
  const sheet = new (page.defaultView ?? window).CSSStyleSheet();
  sheet.replaceSync(css);
  sheets.set(sheet, css);
  adopted.push(sheet);
}
