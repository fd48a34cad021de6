// Writes `/llms.txt` in the format of https://llmstxt.org, and each page of the documentation as Markdown.

import { sitePathFor, resolveLink } from "./addresses.mjs";
import { write } from "./files.mjs";
import { readMarkdown } from "./markdown.mjs";
import { INDEX } from "./navigation.mjs";

/** Matches code too, so that a link inside code is skipped. */
const CODE_OR_LINK = /^ *(`{3,})[^]*?^ *\1|`[^`\n]*`|\]\(([^)\s]+)\)/gm;

/** For example, the page `/docs/keys/` has its Markdown at `/docs/keys.md`. */
const markdownPathFor = (/** @type {string} */ file) =>
  file === INDEX ? "/docs/index.md" : sitePathFor(file).replace(/\/$/, ".md");

/**
 * A page's Markdown, whose links to other pages lead to their Markdown.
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
 * The summary is the README's first paragraph, and the lists are those of the index.
 * @param {string} site @param {Iterable<string>} pages
 */
export function writeLlmsTxt(site, pages) {
  for (const page of pages) write(site, markdownPathFor(page), pageMarkdown(page));
  const [title, summary] = pageMarkdown("README.md").split("\n\n");
  const index = pageMarkdown(INDEX);
  const lists = index.slice(index.indexOf("\n## ")).replace(/^(- \[.*?\]\(.*?\)) /gm, "$1: ");
  write(site, "/llms.txt", `${title}\n\n> ${summary.replaceAll("\n", " ")}\n${lists}`);
}
