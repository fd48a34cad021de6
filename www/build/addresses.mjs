// Maps files of the checkout to addresses of the site, so that one link works in the repository and on the site.

import fs from "node:fs";
import { posix as path } from "node:path";
import { exists, checkoutPath } from "./files.mjs";

/** @param {string} file */
export const isPicture = (file) => /\.(svg|png|jpg|webp|gif)$/.test(file);

/**
 * A picture's version for dark mode, if it has one. For `room.webp` that is `room-dark.webp`.
 * @param {string} file
 */
export function darkModePicture(file) {
  const dark = file.replace(/\.\w+$/, "-dark$&");
  return isPicture(file) && exists(dark) ? dark : undefined;
}

/**
 * For example, `docs/keys.md` is `/docs/keys/`, `apps/agent/README.md` is `/docs/agent/`, and `LICENSE` is
 * `/source/LICENSE/`.
 * @param {string} file
 */
export function sitePathFor(file) {
  if (isPicture(file)) return `/source/${file}`;
  if (!file.endsWith(".md")) return `/source/${file}/`;
  if (file === "README.md") return "/docs/overview/";
  return path.join("/docs", file.replace(/^(apps|docs)\/|(README)?\.md$/g, "").toLowerCase(), "/");
}

/**
 * Resolves a link in the file `from`. Returns its `href` on the site, and the `file` that the site must then publish.
 * A folder without a README has no page, and so no `href`. A dead link stays as it is, for the link test to report.
 * @param {string} from @param {string} link @returns {{ href?: string, file?: string }}
 */
export function resolveLink(from, link) {
  if (/^([a-z]+:|#|\/)/i.test(link)) return { href: link };
  const [target, anchor] = link.split("#");
  let file = path.join(path.dirname(from), decodeURIComponent(target));
  // A link must never publish secrets, such as `.dev.vars`.
  if (/(^|\/)\.[^/]/.test(file)) throw new Error(`${from} links to ${link}, which is hidden or outside the checkout`);
  if (!exists(file)) return { href: link };
  if (fs.statSync(checkoutPath(file)).isDirectory()) file = path.join(file, "README.md");
  return exists(file) ? { file, href: sitePathFor(file) + (anchor ? `#${anchor}` : "") } : {};
}
