/** Serializes an error. The inverse of {@link fromCore}. */
export declare function toCore(failure: unknown): object;
/**
 * Converts a failure of the wasm module to a typed error. Any other value is returned unchanged: it is an abort reason,
 * or a bug that must not look like an expected failure.
 */
export declare function fromCore(thrown: unknown): unknown;
/** Throws the result of {@link fromCore}. For the `catch` of a promise from the wasm module. */
export declare function throwFromCore(thrown: unknown): never;
