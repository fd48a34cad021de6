/** The options that take requests past a login or a proxy in front of the deployment. */
import { isPromise } from "../util/kinds.js";
/**
 * Checks and copies the options.
 *
 * @throws TypeError that names the wrong option.
 */
export function parseHttpOptions({ credentials = "same-origin", headers, fetch }) {
  if (!["omit", "same-origin", "include"].includes(credentials)) {
    throw new TypeError(
      '`credentials` must be "omit", "same-origin" or "include"; a bearer token goes in `credential`',
    );
  }
  if (fetch !== undefined && typeof fetch !== "function") throw new TypeError("`fetch` is not a function");
  return { credentials, headers: headers === undefined ? undefined : parseHeaders(headers), fetch };
}
function parseHeaders(headers) {
  // `Headers` would read a function or a promise as no headers at all.
  if (typeof headers !== "object" || isPromise(headers)) {
    throw new TypeError(
      "`headers` must be an object of names and values; set headers that change in a `fetch` of your own",
    );
  }
  try {
    const entries = [...new Headers(headers)];
    return entries.length === 0 ? undefined : Object.fromEntries(entries);
  } catch {
    // The platform's error is left out: it quotes the value, which may be a secret.
    throw new TypeError("`headers` has a name or a value that HTTP does not allow");
  }
}
