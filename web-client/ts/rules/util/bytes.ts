/**
 * An alias for `Uint8Array<ArrayBuffer>` in the published declarations, because TypeScript before 5.7 does not
 * understand that type.
 */

/** A `Uint8Array` that is not backed by shared memory, as Web Crypto and `fetch` require. */
export type Bytes = ReturnType<Uint8Array["slice"]>;
