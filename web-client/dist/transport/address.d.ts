/** Validates and normalizes a deployment's URL. */
/**
 * Returns a deployment's base address, without a trailing slash. In a page or a worker, `url` may be relative, as for `fetch`.
 *
 * @throws TypeError if `url` is not an HTTP or HTTPS URL. Neither it nor a cause quotes `url`, which may contain a secret.
 */
export declare function baseAddress(url: string | URL): string;
