/**
 * Serialises a post's content as JSON, rejecting anything that JSON cannot represent. `JSON.stringify` would silently
 * turn a `Map` or a promise into `{}`, which would then be signed. Each property is read only once, so a getter or a
 * Proxy cannot change a value after it has been checked.
 */
import { ConclaveError } from "../errors.js";
import { isWellFormed } from "../util/unicode.js";

/**
 * The maximum size of a post's content, in bytes of canonical JSON. Mirrors
 * `crates/conversation/src/values/size_limits.rs`.
 */
export const CONTENT_BYTES_MAX = 32_768;

// The wasm module enforces the exact limits. These two only bound the work done here, and reject nothing that the
// module accepts: each value takes at least one byte, and the module allows 64 levels of nesting.
const VALUES_MAX = CONTENT_BYTES_MAX;
const DEPTH_MAX = 100;

/**
 * The magnitude from which `JSON.stringify` uses exponent notation, so that no reader mistakes the number for an exact
 * integer.
 */
const EXPONENT_FROM = 1e21;

/**
 * Serialises a post's content as JSON. The fields of each part are validated later, by the wasm module.
 *
 * @throws {@link client!ConclaveError ConclaveError} `content-invalid`. The message includes the path of
 *   the invalid value, such as `content[0].value.when`.
 */
export function encodeContent(content: unknown): string {
  const parents = new Set<object>();
  let values = 0;

  const write = (read: () => unknown, path: string): string => {
    if (++values > VALUES_MAX) throw invalidContentError("content", `is larger than ${VALUES_MAX} bytes`);
    try {
      const value = read();
      const json = typeof value === "object" && value !== null ? writeContainer(value, path) : writeScalar(value, path);
      if (parents.size === 0 && json[0] !== "[")
        throw invalidContentError(path, "must be a string or an array of parts");
      if (parents.size === 1 && Array.isArray(content) && json[0] !== "{")
        throw invalidContentError(path, "must be an object with a `type`");
      return json;
    } catch (cause) {
      throw cause instanceof ConclaveError && cause.code === "content-invalid"
        ? cause
        : invalidContentError(path, "cannot be read", cause);
    }
  };

  const writeContainer = (value: object, path: string): string => {
    if (parents.has(value)) throw invalidContentError(path, "contains itself");
    if (parents.size >= DEPTH_MAX) throw invalidContentError(path, "is nested too deeply");
    const isArray = Array.isArray(value);
    if (!isArray && !isPlainObject(value)) throw invalidContentError(path, `is not JSON: ${describeObject(value)}`);
    if (Object.getOwnPropertySymbols(value).some((key) => Object.prototype.propertyIsEnumerable.call(value, key))) {
      throw invalidContentError(path, "has a symbol as a key");
    }
    parents.add(value);
    const json = isArray ? writeArray(value, path) : writeObject(value, path);
    parents.delete(value);
    return json;
  };

  const writeArray = (array: readonly unknown[], path: string): string => {
    const items: string[] = [];
    for (let index = 0; index < array.length; index++) items.push(write(() => array[index], `${path}[${index}]`));
    const named = Object.keys(array)[items.length];
    if (named !== undefined) throw invalidContentError(childPath(path, named), "is a named property of an array");
    return `[${items.join()}]`;
  };

  const writeObject = (object: object, parent: string): string => {
    const members = Object.keys(object).map((key) => {
      const path = childPath(parent, key);
      // A receiver that copies the object by assignment would lose this property and set the copy's prototype instead.
      if (key === "__proto__") throw invalidContentError(path, "is not allowed as a key");
      return `${writeScalar(key, path)}:${write(() => Reflect.get(object, key), path)}`;
    });
    return `{${members.join()}}`;
  };

  return write(() => content, "content");
}

function writeScalar(value: unknown, path: string): string {
  if (typeof value === "string") {
    if (!isWellFormed(value)) throw invalidContentError(path, "is not well-formed Unicode");
  } else if (value !== null && typeof value !== "boolean" && !Number.isFinite(value)) {
    throw invalidContentError(path, `is not JSON: ${typeof value === "number" ? value : typeof value}`);
  } else if (
    typeof value === "number" &&
    Math.abs(value) > Number.MAX_SAFE_INTEGER &&
    Math.abs(value) < EXPONENT_FROM
  ) {
    // An integer this large is usually an id that was rounded during parsing. Even 2 ** 60, which is exact, would be
    // serialised and signed with the wrong digits.
    throw invalidContentError(path, `is an integer beyond 2^53 - 1, so ${value} may be rounded: send it as a string`);
  }
  return JSON.stringify(value);
}

/**
 * Returns whether `value` is a plain object, with no inherited data. Objects from another frame have a different
 * `Object.prototype`, so the prototype is recognised by its shape rather than its identity.
 */
export function isPlainObject(value: object): boolean {
  const prototype = Reflect.getPrototypeOf(value);
  return (
    prototype === null || (Reflect.getPrototypeOf(prototype) === null && Object.hasOwn(prototype, "isPrototypeOf"))
  );
}

function describeObject(value: object): string {
  if ("then" in value) return "a promise (is an `await` missing?)";
  const name = value.constructor?.name;
  return name && name !== "Object" ? `an instance of ${name}` : "an object with its own prototype (`__proto__`)";
}

function childPath(parent: string, key: string): string {
  return /^[a-z_$][\w$]*$/i.test(key) ? `${parent}.${key}` : `${parent}[${JSON.stringify(key)}]`;
}

function invalidContentError(path: string, problem: string, cause?: unknown): ConclaveError {
  return new ConclaveError("content-invalid", `${path} ${problem}`, { cause });
}
