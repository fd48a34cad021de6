// Renders a Markdown file of the checkout. Start at `renderMarkdown`.

import Slugger from "github-slugger";
import MarkdownIt from "markdown-it";
import { resolveLink } from "./addresses.mjs";
import { codeBlock, escapeHtml } from "./code.mjs";
import { read } from "./files.mjs";

// HTML in Markdown stays text, because these pages share an origin with the keys of the demo's agents.
const markdown = new MarkdownIt({ html: false });

Object.assign(markdown.renderer.rules, {
  fence(tokens, at) {
    const [language, label] = tokens[at].info.split(" ");
    return codeBlock(tokens[at].content, language, label?.includes(".") ? label : undefined);
  },
  code_block: (tokens, at) => codeBlock(tokens[at].content, ""),
  // A long variable name may break after an underscore, so that it leaves room for a table's other columns.
  code_inline: (tokens, at) => `<code>${escapeHtml(tokens[at].content).replace(/[A-Z_]{13,}?_/g, "$&<wbr>")}</code>`,
  table_open: () => '<div class="table" tabindex="0"><table>',
  table_close: () => "</table></div>",
});

/** The comments around generated tables. */
const MARKERS = /^<!-- (begin|end) .*-->$/gm;

const textOf = (inline) =>
  inline.children.map(({ type, content }) => (type.endsWith("break") ? " " : content)).join("");

/** Points the links and pictures of an inline token at the site. Returns those that lead to a file. */
function rewriteLinks(from, { children }) {
  return children.flatMap((token, at) => {
    const attribute = { link_open: "href", image: "src" }[token.type];
    if (attribute === undefined) return [];
    const { href, file } = resolveLink(from, token.attrGet(attribute));
    if (href === undefined) token.hidden = children.slice(at).find(({ type }) => type === "link_close").hidden = true;
    else token.attrSet(attribute, href);
    return file === undefined ? [] : [{ file, href, label: children[at + 1]?.content }];
  });
}

/** Gives each table cell the name of its column, which a narrow screen shows beside it. */
function labelCells(tokens) {
  const names = [];
  let column = 0;
  tokens.forEach((token, at) => {
    if (token.type === "tr_open") column = 0;
    if (token.type === "th_open") names[column++] = textOf(tokens[at + 1]);
    if (token.type === "td_open") token.attrSet("data-column", names[column++]);
  });
}

function renderSection(file, [open, heading, _close, ...body], slugger) {
  labelCells(body);
  const title = textOf(heading);
  const links = [heading, ...body]
    .filter(({ type }) => type === "inline")
    .flatMap((token) => rewriteLinks(file, token));
  const render = (tokens) => markdown.renderer.render(tokens, markdown.options, {});
  return {
    tag: open.tag,
    id: slugger.slug(title),
    title,
    links,
    headingHtml: render([heading]),
    html: render(body),
    text: body
      .map((token) => (token.type === "inline" ? textOf(token) : token.content))
      .join(" ")
      .replace(/\s+/g, " ")
      .trim(),
  };
}

/** Returns one section for each heading. Its `id` is the anchor that GitHub gives the heading. */
export function renderMarkdown(file) {
  const groups = [];
  for (const token of markdown.parse(read(file).replace(MARKERS, ""), {})) {
    if (token.type === "heading_open") groups.push([]);
    groups.at(-1)?.push(token);
    if (groups.length === 0) break;
  }
  if (groups.length === 0) throw new Error(`${file} must begin with a heading`);
  const slugger = new Slugger();
  return groups.map((tokens) => renderSection(file, tokens, slugger));
}
