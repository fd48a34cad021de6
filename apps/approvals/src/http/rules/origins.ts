/**
 * A browser sends a user's cookie for any page, so a route that reads it must decide which pages may call. This is the backend's rule for
 * an app with a login, in `crates/operations/src/configuration/exposure.rs`.
 */

const LOOPBACK = /^((.+\.)?localhost|127(\.\d+){3}|\[::1\])$/;
const IP_ADDRESS = /^(\d+(\.\d+){3}|\[.+\])$/;

/** Says why a request is refused; `undefined` if it is served. `allowed` is the text of `CONCLAVE_ALLOWED_ORIGINS`. */
export function originProblem(url: URL, headers: Headers, allowed: string): string | undefined {
  // Any page can cause the request of an element or a navigation, and need not name its origin.
  if ((headers.get("sec-fetch-dest") ?? "empty") !== "empty" || headers.get("sec-fetch-mode") === "no-cors")
    return "a page must call this address with `fetch` and CORS";
  const origin = headers.get("origin");
  if (origin === null) return undefined;
  const page = parseOrigin(origin);
  const entries = allowed.toLowerCase().split(",");
  const isServed = page && (isOwn(page, url) || entries.some((entry) => matches(page, entry.trim())));
  return isServed ? undefined : "the origin of this page is not in CONCLAVE_ALLOWED_ORIGINS";
}

function parseOrigin(origin: string): URL | undefined {
  try {
    return new URL(origin);
  } catch {
    // Expected: the TypeError of `URL`, for example for the origin `null`.
    return undefined;
  }
}

/** A name counts only with a certificate, because of DNS rebinding. Behind a proxy that ends TLS, an `https` page calls an `http` URL. */
function isOwn({ protocol, host, hostname }: URL, url: URL): boolean {
  const needsNoDns = LOOPBACK.test(hostname) || IP_ADDRESS.test(hostname);
  return host === url.host && (protocol === "https:" || (needsNoDns && url.protocol === "http:"));
}

/** `*` matches nothing: any page could then act with its visitor's cookie. */
function matches({ protocol, host, hostname }: URL, entry: string): boolean {
  if (entry === "localhost") return LOOPBACK.test(hostname);
  // Browsers leave out the default port.
  const [scheme, listed = ""] = entry.replace(/^(http:.*):80$|^(https:.*):443$/, "$1$2").split("//");
  return scheme === protocol && (listed.startsWith("*.") ? host.endsWith(listed.slice(1)) : host === listed);
}
