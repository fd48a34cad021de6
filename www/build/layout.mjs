// The HTML fragments that all pages share. A page includes them with the placeholders `<!-- head -->`,
// `<!-- header -->` and `<!-- footer -->`.

import { read } from "./files.mjs";

const POLICY =
  "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'; object-src 'none'; base-uri 'none'; form-action 'none'";

const SECTIONS = { "/demo/": "Demo", "/docs/": "Docs", "/reference/": "API", "/verify/": "Verify" };

const LOGO = read("www/favicon.svg").trim().replace("<svg", '<svg aria-hidden="true"');

export const ICON = '<link rel="icon" href="/favicon.svg" type="image/svg+xml">';

/** Returns the first tags of a page's `<head>`, including the content security policy and the favicon link. */
export const renderHead = (policy = POLICY, icon = ICON) => `<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<meta http-equiv="Content-Security-Policy" content="${policy}">
${icon}`;

const FOOTER = `<footer class="site-footer">
<p>Conclave is open source, under the Apache-2.0 licence. It includes <a href="/THIRD_PARTY_NOTICES.txt">third-party open-source software</a>.</p>
<nav aria-label="About">
<a href="/docs/questions/">Questions</a><a href="/docs/trust/">What you must trust</a><a href="/docs/status/">Status</a>
</nav>
</footer>`;

/**
 * Returns the HTML for the logo and the links to the site's sections, marking the section that contains `address` as
 * current.
 * @param {string} address
 */
export function siteLinks(address) {
  const links = Object.entries(SECTIONS).map(
    ([section, name]) => `<a href="${section}"${address.startsWith(section) ? ' aria-current="true"' : ""}>${name}</a>`,
  );
  return `<a class="site-name" href="/">${LOGO}Conclave</a><nav aria-label="Site">${links.join("")}</nav>`;
}

/**
 * Replaces each `<!-- name -->` placeholder in `html`, the page at `address`, with the shared fragment of that name or
 * with `more[name]`.
 * @param {string} html @param {string} address @param {Record<string, string>} [more]
 */
export function applyLayout(html, address, more = {}) {
  const header = `<header class="site-header"><a class="skip" href="#content">Skip to content</a>${siteLinks(address)}</header>`;
  /** @type {Record<string, string>} */
  const parts = { head: renderHead(), header, footer: FOOTER, ...more };
  return html.replace(/<!-- (\w+) -->/g, (comment, name) => parts[name] ?? comment);
}
