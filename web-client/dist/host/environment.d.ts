/** @throws {@link StoreError} `indexeddb-unavailable` or `locks-unavailable`. Both are final. */
export declare function requireStorage(): void;
