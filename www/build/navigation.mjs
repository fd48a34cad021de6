// Builds the navigation for a documentation page: the menu, the table of contents, and the links to the previous and
// next pages.

/** @import { Section } from "./markdown.mjs" */
import { sitePathFor } from "./addresses.mjs";
import { escapeHtml } from "./code.mjs";

/** @typedef {{ href: string, label: string }} Link */
/** @typedef {{ title: string, links: Link[] }[]} Menu */

export const INDEX = "docs/README.md";

/**
 * Builds the menu, with one group for each section of the documentation index and a final group for any guides that the
 * index does not list. `pages` maps files to their sections.
 * @param {Map<string, Section[]>} pages @returns {Menu}
 */
export function buildMenu(pages) {
  const groups = pages.get(INDEX)?.slice(1) ?? [];
  const listed = new Set([INDEX, ...groups.flatMap(({ links }) => links.map(({ file }) => file))]);
  const others = [...pages]
    .filter(([file]) => /^docs\/[^/]+$/.test(file) && !listed.has(file))
    .map(([file, [{ title }]]) => ({ href: sitePathFor(file), label: title }));
  return [...groups, { title: "More", links: others }].filter(({ links }) => links.length > 0);
}

/** @param {Link} target */
const link = ({ href, label }, attributes = "") => `<a href="${href}" ${attributes}>${escapeHtml(label)}</a>`;

/**
 * Returns the HTML for the navigation placeholders in www/docs/index.html, for the page at `address`.
 * @param {Menu} menu @param {string} address @param {Section[]} sections
 */
export function renderNavigation(menu, address, sections) {
  const order = menu.flatMap(({ links }) => links);
  const at = order.findIndex(({ href }) => href === address);
  // If the page is not in the menu (an individual decision record, for example), highlight its parent entry.
  const current = order[at] ?? order.find(({ href }) => address.startsWith(href));
  /** @param {Link} entry */
  const item = (entry) => `<li>${link(entry, entry === current ? 'aria-current="true"' : "")}</li>`;
  /** @param {number} step @param {string} relation */
  const neighbourLink = (step, relation) =>
    at >= 0 && order[at + step] ? link(order[at + step], `rel="${relation}"`) : "";
  const contents = sections
    .filter(({ tag }) => tag === "h2" || tag === "h3")
    .map(({ tag, id, title }) => `<li class="${tag}">${link({ href: `#${id}`, label: title })}</li>`);
  return {
    menu: menu.map(({ title, links }) => `<p>${escapeHtml(title)}</p><ul>${links.map(item).join("")}</ul>`).join("\n"),
    group: escapeHtml(menu.find(({ links }) => current && links.includes(current))?.title ?? "Conclave"),
    contents: contents.length > 1 ? `<p>On this page</p><ul>${contents.join("")}</ul>` : "",
    neighbours: neighbourLink(-1, "prev") + neighbourLink(1, "next"),
  };
}
