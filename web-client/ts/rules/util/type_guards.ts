/**
 * Recognises built-in types from any realm. `instanceof` fails for values from an iframe or `node:vm`, and under test
 * runners that replace the globals, such as Vitest with jsdom, so `tests/clients/source_rules.test.mjs` forbids it for
 * these types.
 */

/** Returns the name of a value's built-in type, such as `Uint8Array` or `WebAssembly.Module`. */
export const typeTag = (value: unknown): string => Object.prototype.toString.call(value).slice("[object ".length, -1);

const hasMethod = (value: unknown, name: string): boolean =>
  typeof value === "object" && value !== null && typeof Reflect.get(value, name) === "function";

/** Returns whether a value is a `Uint8Array` from any realm, including Node's `Buffer`. */
export const isBytes = (value: unknown): value is Uint8Array => typeTag(value) === "Uint8Array";

/** Returns whether a value is an `ArrayBuffer` from any realm. */
export const isArrayBuffer = (value: unknown): value is ArrayBuffer => typeTag(value) === "ArrayBuffer";

/**
 * Returns whether a value is a `Blob` or `File`. Falls back to duck typing, because happy-dom's class has no
 * `Symbol.toStringTag`.
 */
export const isBlob = (value: unknown): value is Blob =>
  ["Blob", "File"].includes(typeTag(value)) || (hasMethod(value, "arrayBuffer") && hasMethod(value, "slice"));

/**
 * Returns whether a value is an `Error` from any realm, including a `DOMException` or one of its subclasses, such as
 * `QuotaExceededError`.
 */
export const isError = (value: unknown): value is Error => /Error$|^DOMException$/.test(typeTag(value));

/**
 * Returns whether a value is a `WebAssembly.Module`. This is not a type guard, because TypeScript considers any object
 * assignable to that type.
 */
export const isWasmModule = (value: unknown): boolean => typeTag(value) === "WebAssembly.Module";

export const isDate = (value: unknown): value is Date => typeTag(value) === "Date";

export const isPromise = (value: unknown): value is PromiseLike<unknown> => hasMethod(value, "then");

/** Returns whether a value looks like a `Response`. Uses duck typing, because frameworks supply their own class. */
export const isResponse = (value: unknown): value is Response =>
  hasMethod(value, "arrayBuffer") && "ok" in (value as object);

/**
 * Returns whether a value looks like a `URL`. Uses duck typing, because webpack substitutes its own class on the
 * server.
 */
export const isUrl = (value: unknown): value is URL =>
  typeof value === "object" && typeof (value as Partial<URL> | null)?.href === "string";
