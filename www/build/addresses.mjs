// Maps repository files to URL paths on the site, so that the same link works both in the repository and on the site.

import fs from "node:fs";
import { posix as path } from "node:path";
import { exists, checkoutPath } from "./files.mjs";

/** @param {string} file */
export const isPicture = (file) => /\.(svg|png|jpg|webp|gif)$/.test(file);

/**
 * Returns the dark-mode variant of a picture, if one exists. For `room.webp`, that is `room-dark.webp`.
 * @param {string} file
 */
export function darkModePicture(file) {
  const dark = file.replace(/\.\w+$/, "-dark$&");
  return isPicture(file) && exists(dark) ? dark : undefined;
}

/**
 * Returns the URL path at which the site serves a repository file. For example, `docs/keys.md` maps to `/docs/keys/`,
 * `apps/agent/README.md` to `/docs/agent/`, and `LICENSE` to `/source/LICENSE/`.
 * @param {string} file
 */
export function sitePathFor(file) {
  if (isPicture(file)) return `/source/${file}`;
  if (!file.endsWith(".md")) return `/source/${file}/`;
  if (file === "README.md") return "/docs/overview/";
  return path.join("/docs", file.replace(/^(apps|docs)\/|(README)?\.md$/g, "").toLowerCase(), "/");
}

/**
 * Resolves a link found in the file `from`. Returns its `href` on the site, and the target `file`, which the site must
 * also publish. A folder without a README has no page, so it gets no `href`. A broken link is left unchanged so that
 * the link test reports it.
 * @param {string} from @param {string} link @returns {{ href?: string, file?: string }}
 */
export function resolveLink(from, link) {
  if (/^([a-z]+:|#|\/)/i.test(link)) return { href: link };
  const [target, anchor] = link.split("#");
  let file = path.join(path.dirname(from), decodeURIComponent(target));
  // Linked files are published, so reject links to hidden files, which may contain secrets (`.dev.vars`, for example).
  if (/(^|\/)\.[^/]/.test(file)) throw new Error(`${from} links to ${link}, which is hidden or outside the checkout`);
  if (!exists(file)) return { href: link };
  if (fs.statSync(checkoutPath(file)).isDirectory()) file = path.join(file, "README.md");
  return exists(file) ? { file, href: sitePathFor(file) + (anchor ? `#${anchor}` : "") } : {};
}
