/**
 * Explains why a deployment rejects the page that calls it. The deployment reports this like a rejected login or an
 * outage, so an app would otherwise ask its user to sign in again, or to wait, and neither helps.
 */
import { isLoopback } from "../backend/transport/cleartext.js";
import { ConclaveError } from "../rules/errors.js";

/** Matches the deployment's message for a page whose origin is not allowed. */
const ORIGIN_NOT_ALLOWED = /is not in CONCLAVE_ALLOWED_ORIGINS/;

/** Matches the message of a deployment without credentials for a request that it does not consider local. */
const NOT_LOCAL = /CONCLAVE_ALLOW_ANONYMOUS: /;

/**
 * Returns a `permission-denied` error if `thrown` means that the deployment at `url` rejects the page at `pageOrigin`.
 * Matches the message, because that is all that remains of a status after it has passed through the wasm module.
 */
export function findPageRejection(
  thrown: unknown,
  url: string,
  pageOrigin: string | undefined = globalThis.location?.origin,
): ConclaveError | undefined {
  if (!(thrown instanceof ConclaveError)) return undefined;
  const rejection = (message: string) => new ConclaveError("permission-denied", message, { cause: thrown });
  const isOriginRejected = ORIGIN_NOT_ALLOWED.test(thrown.message);
  const { origin, hostname } = new URL(url);
  // A deployment always accepts its own page on this machine, unless something in between has rewritten the request.
  if (origin === pageOrigin && isLoopback(hostname) && (isOriginRejected || NOT_LOCAL.test(thrown.message))) {
    return rejection(
      `The backend does not recognise ${origin} as its own local page. If wrangler.jsonc has \`routes\`, run ` +
        "`wrangler dev --no-infer-origin-from-routes`. Otherwise, check any proxy or container in between.",
    );
  }
  if (!isOriginRejected) return undefined;
  return rejection(`The backend at ${url} rejects this page. Add the page's origin to CONCLAVE_ALLOWED_ORIGINS.`);
}
