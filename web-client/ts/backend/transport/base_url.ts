/** Validates and normalises a deployment's URL, so that an RPC path can be appended to it however the app wrote it. */

/**
 * Matches the URLs that are treated as relative: those that start with `/`, `./` or `../`. Without this restriction,
 * `conclave.example` would silently resolve to a path relative to the page.
 */
const RELATIVE = /^\.{0,2}\//;

/**
 * Returns a deployment's base URL, without a trailing slash. In a page or a worker, `url` may be relative, as with
 * `fetch`.
 *
 * @throws TypeError if `url` is not an HTTP or HTTPS URL. Neither the error nor its cause quotes `url`, which may
 *   contain a secret.
 */
export function normalizeBaseUrl(url: string | URL): string {
  const isRelative = typeof url === "string" && RELATIVE.test(url);
  const base = isRelative ? (globalThis.document?.baseURI ?? globalThis.location?.href) : undefined;
  if (isRelative && base === undefined)
    throw new TypeError("`url` can be relative only in a page: start it with https:// or http://");
  let parsed: URL | undefined;
  try {
    parsed = new URL(String(url), base);
  } catch {
    // Expected: a TypeError from `URL`. Its message would reveal the URL, so the error below is thrown instead.
  }
  if (parsed?.protocol !== "https:" && parsed?.protocol !== "http:")
    throw new TypeError("`url` must be a valid URL that starts with https:// or http:// (or with / in a page)");
  if (!isRelative && (parsed.username !== "" || parsed.password !== ""))
    throw new TypeError("`url` contains a user name or password, which is never sent: use `credential` or `headers`");
  return parsed.origin + parsed.pathname.replace(/\/+$/, "");
}
