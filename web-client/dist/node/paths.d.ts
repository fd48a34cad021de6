/**
 * Expands `~`, and resolves symbolic links, so that all paths to a store lead to one lock.
 *
 * @throws {@link OpenError} `invalid-options`
 */
export declare function resolvePath(given: string | URL): string;
