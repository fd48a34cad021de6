/**
 * Recognises built-in types in any realm. `instanceof` fails for a value from an iframe or from `node:vm`, and under test runners
 * that replace the globals, such as Vitest with jsdom. `tests/clients/source_rules.test.mjs` keeps it out.
 */

/** The name of a value's built-in type, such as `Uint8Array` or `WebAssembly.Module`. */
export const tagOf = (value: unknown): string => Object.prototype.toString.call(value).slice("[object ".length, -1);

const hasMethod = (value: unknown, name: string): boolean =>
  typeof value === "object" && value !== null && typeof Reflect.get(value, name) === "function";

/** Also true for Node's `Buffer`. */
export const isBytes = (value: unknown): value is Uint8Array => tagOf(value) === "Uint8Array";

/** Whether a value is an `ArrayBuffer` of any realm. */
export const isArrayBuffer = (value: unknown): value is ArrayBuffer => tagOf(value) === "ArrayBuffer";

/** Also by its shape, because happy-dom's class has no tag. */
export const isBlob = (value: unknown): value is Blob =>
  ["Blob", "File"].includes(tagOf(value)) || (hasMethod(value, "arrayBuffer") && hasMethod(value, "slice"));

/** Also true for a `DOMException`, and for its subclasses, such as `QuotaExceededError`. */
export const isError = (value: unknown): value is Error => /Error$|^DOMException$/.test(tagOf(value));

/** Not a type guard: to TypeScript, any object is a module. */
export const isModule = (value: unknown): boolean => tagOf(value) === "WebAssembly.Module";

export const isDate = (value: unknown): value is Date => tagOf(value) === "Date";

export const isPromise = (value: unknown): value is PromiseLike<unknown> => hasMethod(value, "then");

/** By its shape, because frameworks bring their own class. */
export const isResponse = (value: unknown): value is Response =>
  hasMethod(value, "arrayBuffer") && "ok" in (value as object);

/** By its shape, because webpack imitates the class on a server. */
export const isUrl = (value: unknown): value is URL =>
  typeof value === "object" && typeof (value as Partial<URL> | null)?.href === "string";
