// Serves static files from a local folder, like Cloudflare's static assets: the content type is derived from the
// extension, a folder maps to `index.html`, and `name` maps to `name.html`. Any other request receives `404.html` with
// status 404.
//
// This is a separate Worker, which `runtime_config.mjs` passes to workerd.

/** @typedef {{ fetch: typeof fetch }} Site The workerd disk service that serves the folder. */

/** @type {Record<string, string>} */
const TYPES = {
  css: "text/css; charset=utf-8",
  gif: "image/gif",
  html: "text/html; charset=utf-8",
  ico: "image/x-icon",
  jpg: "image/jpeg",
  js: "text/javascript; charset=utf-8",
  json: "application/json",
  map: "application/json",
  md: "text/markdown; charset=utf-8",
  mjs: "text/javascript; charset=utf-8",
  png: "image/png",
  svg: "image/svg+xml",
  tgz: "application/gzip",
  ts: "text/plain; charset=utf-8",
  txt: "text/plain; charset=utf-8",
  wasm: "application/wasm",
  webmanifest: "application/manifest+json",
  webp: "image/webp",
  woff2: "font/woff2",
  xml: "application/xml",
};

const contentType = (/** @type {string} */ path) =>
  TYPES[path.slice(path.lastIndexOf(".") + 1).toLowerCase()] ?? "application/octet-stream";

/**
 * Returns the file that `path` maps to, or null if there is none. Skips folders, for which the disk service returns a
 * JSON listing.
 */
async function findAsset(/** @type {Site} */ site, /** @type {string} */ path) {
  const candidates = path.endsWith("/") ? [`${path}index.html`] : [path, `${path}.html`, `${path}/index.html`];
  for (const candidate of candidates) {
    const response = await site.fetch(`http://site${candidate}`);
    if (response.ok && response.headers.get("content-type") !== "application/json") return { candidate, response };
    await response.body?.cancel();
  }
  return null;
}

const HEADERS_FILE = "/_headers";

/**
 * Returns the response headers that apply to every file: the indented lines below `/*` in the site's `_headers` file.
 */
async function siteHeaders(/** @type {Site} */ site) {
  const text = await (await site.fetch(`http://site${HEADERS_FILE}`)).text();
  const rule = /^\/\*((?:\r?\n[ \t].*)+)/m.exec(text)?.[1] ?? "";
  return Object.fromEntries(
    [...rule.matchAll(/^\s+([\w-]+):(.*)$/gm)].map(([, name, value]) => [name.toLowerCase(), value.trim()]),
  );
}

export default {
  async fetch(/** @type {Request} */ request, /** @type {{ SITE: Site }} */ env) {
    const { pathname: path, search } = new URL(request.url);
    const reads = request.method === "GET" || request.method === "HEAD";
    const found = reads && path !== HEADERS_FILE ? await findAsset(env.SITE, path) : null;
    if (found?.candidate === `${path}/index.html`) {
      // Redirect to add the trailing slash that the page's relative links need. The location is relative, so a crafted
      // path cannot redirect to another host.
      await found.response.body?.cancel();
      return new Response(null, { status: 307, headers: { location: `./${path.split("/").at(-1)}/${search}` } });
    }
    const file = found ?? (await findAsset(env.SITE, "/404.html"));
    if (!file) return new Response("Not found\n", { status: 404 });
    const headers = {
      "content-type": contentType(file.candidate),
      "cache-control": "no-cache",
      "x-content-type-options": "nosniff",
      ...(await siteHeaders(env.SITE)),
    };
    if (request.method === "HEAD") await file.response.body?.cancel();
    return new Response(request.method === "HEAD" ? null : file.response.body, { status: found ? 200 : 404, headers });
  },
};
