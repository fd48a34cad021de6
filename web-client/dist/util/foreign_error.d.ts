/**
 * Describes an error that is not ours: from `fetch`, the platform, or a caller's function. Start at `describeError`.
 *
 * This file is JavaScript without imports, because the `conclave` command runs it from a checkout before anything is built.
 */
/**
 * Returns the innermost cause of an error, and what to do if that is known. `fetch` hides both behind "fetch failed".
 *
 * The text is safe to print. It has no control characters except line feeds, and no tokens. Of an address, only the scheme, the host
 * and the port remain. Pass any other values that must not appear as `secrets`.
 *
 * @example
 * ```ts
 * await fetch(url).catch((error) => console.error(describeError(error, [token])));
 * // connect ECONNREFUSED 127.0.0.1:8787. Nothing listens there: start the server, or check the host and the port
 * ```
 * @param {unknown} error
 * @param {readonly (string | undefined)[]} [secrets]
 * @returns {string}
 */
export declare function describeError(error: unknown, secrets?: readonly (string | undefined)[]): string;
/**
 * Returns an address without its user name, password, query and fragment. It need not be a valid URL.
 *
 * @param {string} address
 * @returns {string}
 */
export declare function printableAddress(address: string): string;
