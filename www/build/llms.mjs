// Writes `/llms.txt` in the format described at https://llmstxt.org, and a Markdown version of each documentation page.

import { sitePathFor, resolveLink } from "./addresses.mjs";
import { write } from "./files.mjs";
import { readMarkdown } from "./markdown.mjs";
import { INDEX } from "./navigation.mjs";

/**
 * A pattern for Markdown link targets. It also matches code blocks and spans, so that links inside them are skipped.
 */
const CODE_OR_LINK = /^ *(`{3,})[^]*?^ *\1|`[^`\n]*`|\]\(([^)\s]+)\)/gm;

/** Returns the URL path of a page's Markdown version, such as `/docs/keys.md` for the page `/docs/keys/`. */
const markdownPathFor = (/** @type {string} */ file) =>
  file === INDEX ? "/docs/index.md" : sitePathFor(file).replace(/\/$/, ".md");

/**
 * Returns a page's Markdown, with links to other pages rewritten to point to their Markdown versions.
 * @param {string} page
 */
function pageMarkdown(page) {
  return readMarkdown(page).replace(CODE_OR_LINK, (match, _fence, link) => {
    if (link === undefined) return match;
    const { file, href = link } = resolveLink(page, link);
    return `](${file?.endsWith(".md") ? href.replace(sitePathFor(file), markdownPathFor(file)) : href})`;
  });
}

/**
 * Writes the Markdown version of each page, and `/llms.txt`, which takes its summary from the README's first paragraph
 * and its link lists from the documentation index.
 * @param {string} site @param {Iterable<string>} pages
 */
export function writeLlmsTxt(site, pages) {
  for (const page of pages) write(site, markdownPathFor(page), pageMarkdown(page));
  const [title, summary] = pageMarkdown("README.md").split("\n\n");
  const index = pageMarkdown(INDEX);
  const lists = index.slice(index.indexOf("\n## ")).replace(/^(- \[.*?\]\(.*?\)) /gm, "$1: ");
  write(site, "/llms.txt", `${title}\n\n> ${summary.replaceAll("\n", " ")}\n${lists}`);
}
