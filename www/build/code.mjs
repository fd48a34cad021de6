// Renders code as syntax-highlighted HTML. The colours are defined in www/shared/prose.css.

import highlighter from "highlight.js/lib/common";
import MarkdownIt from "markdown-it";

export const { escapeHtml } = new MarkdownIt().utils;

/**
 * Renders a code block as HTML. `language` is a language name or a file extension, and an unknown language is rendered
 * as plain text. A block without a language is treated as a text diagram, so its lines do not wrap.
 * @param {string} code @param {string} language @param {string} [fileName]
 */
export function codeBlock(code, language, fileName) {
  const known = highlighter.getLanguage(language);
  const html = known ? highlighter.highlight(code, { language }).value : escapeHtml(code);
  const caption = `<figcaption>${escapeHtml(fileName ?? known?.name?.split(",")[0] ?? "Text")}</figcaption>`;
  const kind = language === "" ? "code drawing" : "code";
  // `tabindex` makes the block focusable, so that keyboard users can scroll a wide diagram.
  return `<figure class="${kind}">${caption}<pre tabindex="0"><code>${html}</code></pre></figure>\n`;
}
