// Renders a Markdown file from the repository as HTML sections. The entry point is `renderMarkdown`.

/** @import { RendererRule, Token } from "markdown-it" */
import Slugger from "github-slugger";
import MarkdownIt from "markdown-it";
import { claimsInCheckout, LIST_FILE, parseRequirements, formatTables } from "../../xtask/scripts/list.mjs";
import { sitePathFor, darkModePicture, resolveLink } from "./addresses.mjs";
import { codeBlock, escapeHtml } from "./code.mjs";
import { read } from "./files.mjs";

/**
 * A heading and its content, up to the next heading.
 * @typedef {object} Section
 * @property {string} tag The heading's tag name, such as `h2`.
 * @property {string} id The heading's URL fragment, which matches the one that GitHub generates.
 * @property {string} title
 * @property {{ file: string, href: string, label: string }[]} links The section's links to repository files.
 * @property {string} headingHtml
 * @property {string} html
 * @property {string} text
 */

// Raw HTML in Markdown is escaped, because these pages are on the same origin as the demo, which stores its agents'
// keys there.
const markdown = new MarkdownIt({ html: false });

/** @type {Record<string, RendererRule>} */
const RULES = {
  image(tokens, at, options, _env, renderer) {
    tokens[at].attrSet("alt", plainText(tokens[at]));
    const image = renderer.renderToken(tokens, at, options);
    const dark = tokens[at].meta?.dark;
    if (typeof dark !== "string") return image;
    return `<picture><source media="(prefers-color-scheme: dark)" srcset="${sitePathFor(dark)}">${image}</picture>`;
  },
  fence(tokens, at) {
    const [language, label] = tokens[at].info.split(" ");
    return codeBlock(tokens[at].content, language, label?.includes(".") ? label : undefined);
  },
  code_block: (tokens, at) => codeBlock(tokens[at].content, ""),
  // Allow a long variable name to wrap after an underscore, so that it does not squeeze a table's other columns.
  code_inline: (tokens, at) => `<code>${escapeHtml(tokens[at].content).replace(/[A-Z_]{13,}?_/g, "$&<wbr>")}</code>`,
  table_open: () => '<div class="table" tabindex="0"><table>',
  table_close: () => "</table></div>",
};
Object.assign(markdown.renderer.rules, RULES);

/**
 * A pattern for the HTML comments to strip: the markers around generated tables, and the `Test:` comments that name the
 * test for a documented guarantee. It includes the newline after a `Test:` comment, because a leftover blank line would
 * add spacing between list items.
 */
const MARKERS = /^<!-- (begin|end) .*-->$|^ *<!-- Test: .*-->\n/gm;

/**
 * Reads a page's Markdown and strips its marker comments. The requirements tables are generated here, at build time, so
 * that adding a test does not change a committed page.
 */
export const readMarkdown = (/** @type {string} */ file) =>
  read(file)
    .replace(MARKERS, "")
    .replace(/^<!-- requirements -->$/m, () =>
      formatTables(parseRequirements(read(LIST_FILE)), claimsInCheckout().claims),
    );

/** @param {Token} inline */
const plainText = (inline) =>
  (inline.children ?? []).map(({ type, content }) => (type.endsWith("break") ? " " : content)).join("");

/**
 * Rewrites the links and images in an inline token to use the site's URLs. Returns those that point to a repository
 * file.
 * @param {string} from @param {Token} inline
 */
function rewriteLinks(from, inline) {
  const children = inline.children ?? [];
  return children.flatMap((token, at) => {
    const attribute = { link_open: "href", image: "src" }[token.type];
    if (attribute === undefined) return [];
    const { href, file } = resolveLink(from, String(token.attrGet(attribute)));
    if (href === undefined) {
      const close = children.slice(at).find(({ type }) => type === "link_close");
      if (close === undefined) throw new Error(`${from} has a picture that is a folder`);
      token.hidden = close.hidden = true;
      return [];
    }
    token.attrSet(attribute, href);
    token.meta = { dark: file && darkModePicture(file) };
    return file === undefined ? [] : [{ file, href, label: children[at + 1]?.content }];
  });
}

/**
 * Labels each table cell with its column heading, which is displayed beside the cell on narrow screens.
 * @param {Token[]} tokens
 */
function labelCells(tokens) {
  /** @type {string[]} */
  const names = [];
  let column = 0;
  tokens.forEach((token, at) => {
    if (token.type === "tr_open") column = 0;
    if (token.type === "th_open") names[column++] = plainText(tokens[at + 1]);
    if (token.type === "td_open") token.attrSet("data-column", names[column++]);
  });
}

/** @param {string} file @param {Token[]} tokens @param {Slugger} slugger @returns {Section} */
function renderSection(file, [open, heading, _close, ...body], slugger) {
  labelCells(body);
  const title = plainText(heading);
  const links = [heading, ...body]
    .filter(({ type }) => type === "inline")
    .flatMap((token) => rewriteLinks(file, token));
  /** @param {Token[]} tokens */
  const render = (tokens) => markdown.renderer.render(tokens, markdown.options, {});
  return {
    tag: open.tag,
    id: slugger.slug(title),
    title,
    links,
    headingHtml: render([heading]),
    html: render(body),
    text: body
      .map((token) => (token.type === "inline" ? plainText(token) : token.content))
      .join(" ")
      .replace(/\s+/g, " ")
      .trim(),
  };
}

/**
 * Renders a Markdown file and returns one section for each heading.
 * @param {string} file
 */
export function renderMarkdown(file) {
  /** @type {Token[][]} */
  const groups = [];
  for (const token of markdown.parse(readMarkdown(file), {})) {
    if (token.type === "heading_open") groups.push([]);
    groups.at(-1)?.push(token);
    if (groups.length === 0) break;
  }
  if (groups.length === 0) throw new Error(`${file} must begin with a heading`);
  const slugger = new Slugger();
  return groups.map((tokens) => renderSection(file, tokens, slugger));
}
