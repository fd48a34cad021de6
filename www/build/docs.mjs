// Builds the documentation: every guide, every file that a page links to, the search data, and the 404 page.

/** @import { Section } from "./markdown.mjs" */
import fs from "node:fs";
import path from "node:path";
import { sitePathFor, darkModePicture, isPicture } from "./addresses.mjs";
import { codeBlock, escapeHtml } from "./code.mjs";
import { checkoutPath, read, write } from "./files.mjs";
import { applyLayout } from "./layout.mjs";
import { writeLlmsTxt } from "./llms.mjs";
import { renderMarkdown } from "./markdown.mjs";
import { INDEX, buildMenu, renderNavigation } from "./navigation.mjs";
import { bundle } from "./page.mjs";

const DESCRIPTION_CHARACTERS = 160;

/**
 * Follows links recursively from every page in `docs/`. Returns the sections of each Markdown page, keyed by file, and
 * a list of the other linked files.
 */
function collectLinkedPages() {
  const names = fs
    .readdirSync(checkoutPath("docs"), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".md"))
    .sort()
    .map((name) => `docs/${name.replaceAll(path.sep, "/")}`);
  const files = new Set(names);
  /** @type {Map<string, Section[]>} */
  const pages = new Map();
  // Iterating over a `Set` also visits entries added during the loop, so linked files are crawled too.
  for (const file of files) {
    if (!file.endsWith(".md")) continue;
    const sections = renderMarkdown(file);
    pages.set(file, sections);
    for (const link of sections.flatMap(({ links }) => links))
      files.add(link.file).add(darkModePicture(link.file) ?? link.file);
  }
  return { pages, others: [...files].filter((file) => !pages.has(file)) };
}

/** @param {Section} section */
function sectionHtml({ tag, id, headingHtml, html }) {
  const heading = tag === "h1" || headingHtml.includes("<a ") ? headingHtml : `<a href="#${id}">${headingHtml}</a>`;
  return `<${tag} id="${id}">${heading}</${tag}>\n${html}`;
}

/** @param {string} file @returns {Section} */
function sourceSection(file) {
  const title = path.basename(file);
  const html = codeBlock(read(file), path.extname(file).slice(1), file);
  return { tag: "h1", id: "source", title, links: [], headingHtml: escapeHtml(title), html, text: file };
}

/**
 * Returns one search entry for each section of a page, in the format that www/docs/search_index.ts expects.
 * @param {[string, Section[]]} page
 */
function searchEntries([file, sections]) {
  if (file === INDEX) return [];
  return sections.map(({ id, title, text }, at) => ({
    id: sitePathFor(file) + (at > 0 ? `#${id}` : ""),
    page: sections[0].title,
    title,
    text,
  }));
}

/** @param {string} site */
export async function buildDocs(site) {
  const { pages, others } = collectLinkedPages();
  const menu = buildMenu(pages);
  const template = read("www/docs/index.html");
  const written = new Set();
  /** @param {string} address @param {Section[]} sections */
  const writePage = (address, sections, kind = "") => {
    if (written.has(address)) throw new Error(`two files have the address ${address}; rename one`);
    written.add(address);
    write(
      site,
      address,
      applyLayout(template, address, {
        ...renderNavigation(menu, address, sections),
        kind,
        title: escapeHtml(sections[0].title),
        description: escapeHtml(sections[0].text.slice(0, DESCRIPTION_CHARACTERS)),
        article: sections.map(sectionHtml).join(""),
      }),
    );
  };
  for (const [file, sections] of pages) writePage(sitePathFor(file), sections, file === INDEX ? "index" : "");
  for (const file of others) {
    if (isPicture(file)) write(site, sitePathFor(file), fs.readFileSync(checkoutPath(file)));
    else writePage(sitePathFor(file), [sourceSection(file)]);
  }
  writePage("/404.html", renderMarkdown("www/docs/404.md"), "index");
  write(site, "/docs/search.json", JSON.stringify([...pages].flatMap(searchEntries)));
  writeLlmsTxt(site, pages.keys());
  await bundle(site, "docs");
}
