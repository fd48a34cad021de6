/**
 * Recognises built-in types in any realm. `instanceof` fails for a value from an iframe or from `node:vm`, and under test runners
 * that replace the globals, such as Vitest with jsdom. `tests/clients/source_rules.test.mjs` keeps it out.
 */
/** The name of a value's built-in type, such as `Uint8Array` or `WebAssembly.Module`. */
export declare const tagOf: (value: unknown) => string;
/** Also true for Node's `Buffer`. */
export declare const isBytes: (value: unknown) => value is Uint8Array;
export declare const isArrayBuffer: (value: unknown) => value is ArrayBuffer;
export declare const isBlob: (value: unknown) => value is Blob;
/** Also true for a `DOMException`. */
export declare const isError: (value: unknown) => value is Error;
/** Not a type guard: to TypeScript, any object is a module. */
export declare const isModule: (value: unknown) => boolean;
export declare const isPromise: (value: unknown) => value is PromiseLike<unknown>;
/** By its shape, because frameworks bring their own class. */
export declare const isResponse: (value: unknown) => value is Response;
/** By its shape, because webpack imitates the class on a server. */
export declare const isUrl: (value: unknown) => value is URL;
