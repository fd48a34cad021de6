/**
 * Recognises built-in types in any realm. `instanceof` fails for a value from an iframe or from `node:vm`, and under test runners
 * that replace the globals, such as Vitest with jsdom. `tests/clients/source_rules.test.mjs` keeps it out.
 */
/** The name of a value's built-in type, such as `Uint8Array` or `WebAssembly.Module`. */
export const tagOf = (value) => Object.prototype.toString.call(value).slice("[object ".length, -1);
const hasMethod = (value, name) =>
  typeof value === "object" && value !== null && typeof Reflect.get(value, name) === "function";
/** Also true for Node's `Buffer`. */
export const isBytes = (value) => tagOf(value) === "Uint8Array";
export const isArrayBuffer = (value) => tagOf(value) === "ArrayBuffer";
export const isBlob = (value) => ["Blob", "File"].includes(tagOf(value));
/** Also true for a `DOMException`. */
export const isError = (value) => ["Error", "DOMException"].includes(tagOf(value));
/** Not a type guard: to TypeScript, any object is a module. */
export const isModule = (value) => tagOf(value) === "WebAssembly.Module";
export const isPromise = (value) => hasMethod(value, "then");
/** By its shape, because frameworks bring their own class. */
export const isResponse = (value) => hasMethod(value, "arrayBuffer") && "ok" in value;
/** By its shape, because webpack imitates the class on a server. */
export const isUrl = (value) => typeof value === "object" && typeof value?.href === "string";
