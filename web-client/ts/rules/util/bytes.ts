/** TypeScript before 5.7 cannot read `Uint8Array<ArrayBuffer>`, so the declarations that apps load use this name for it. */

/** Bytes as Web Crypto and `fetch` take them: not in shared memory. */
export type Bytes = ReturnType<Uint8Array["slice"]>;
