/** An app can write a deployment's URL in many forms, but each RPC's path is appended to it. This checks it and gives it one form. */

/** Only these forms are relative. Otherwise `conclave.example` would silently be a folder of the page. */
const RELATIVE = /^\.{0,2}\//;

/**
 * Returns a deployment's base address, without a trailing slash. In a page or a worker, `url` may be relative, as for `fetch`.
 *
 * @throws TypeError if `url` is not an HTTP or HTTPS URL. Neither it nor a cause quotes `url`, which may contain a secret.
 */
export function baseAddress(url: string | URL): string {
  const isRelative = typeof url === "string" && RELATIVE.test(url);
  const base = isRelative ? (globalThis.document?.baseURI ?? globalThis.location?.href) : undefined;
  if (isRelative && base === undefined)
    throw new TypeError("`url` is relative, but there is no page here: begin it with https:// or http://");
  let parsed: URL | undefined;
  try {
    parsed = new URL(String(url), base);
  } catch {
    // Expected: the TypeError of `URL`. It would show the address, so the error below replaces it.
  }
  if (parsed?.protocol !== "https:" && parsed?.protocol !== "http:")
    throw new TypeError("`url` is not an address that begins with https:// or http://, or in a page with /");
  if (!isRelative && (parsed.username !== "" || parsed.password !== ""))
    throw new TypeError("`url` has a user name or a password, which is never sent: use `credential` or `headers`");
  return parsed.origin + parsed.pathname.replace(/\/+$/, "");
}
