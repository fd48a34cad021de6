// Turns code into highlighted HTML. The colours are in www/shared/prose.css.

import highlighter from "highlight.js/lib/common";
import MarkdownIt from "markdown-it";

export const { escapeHtml } = new MarkdownIt().utils;

/**
 * A block of code. `language` is a name or a file extension; an unknown one gives plain text.
 * A block without a language is a drawing, whose lines do not wrap.
 * @param {string} code @param {string} language @param {string} [fileName]
 */
export function codeBlock(code, language, fileName) {
  const known = highlighter.getLanguage(language);
  const html = known ? highlighter.highlight(code, { language }).value : escapeHtml(code);
  const caption = `<figcaption>${escapeHtml(fileName ?? known?.name?.split(",")[0] ?? "Text")}</figcaption>`;
  const kind = language === "" ? "code drawing" : "code";
  // The tab stop lets a keyboard scroll a wide drawing.
  return `<figure class="${kind}">${caption}<pre tabindex="0"><code>${html}</code></pre></figure>\n`;
}
