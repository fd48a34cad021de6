const TYPES = ["null", "boolean", "number", "integer", "string", "array", "object"];
const typeOf = (value) => (value === null ? "null" : Array.isArray(value) ? "array" : typeof value);
const isList = (value) => Array.isArray(value);
export const isObject = (value) => typeOf(value) === "object";
/** @throws `TypeError` that names the first keyword which is malformed or not supported. */
export function compile(schema) {
  if (typeof schema === "boolean") return (_, path) => (schema ? undefined : `${path} is not allowed`);
  if (!isObject(schema)) throw new TypeError("a schema is an object");
  const checks = Object.entries(schema).map(([keyword, argument]) => {
    const check = compileKeyword(keyword, argument, schema);
    if (check === false) throw new TypeError(`the schema's keyword "${keyword}" is malformed or not supported`);
    return check;
  });
  return (value, path) => firstProblem(checks, (check) => check(value, path));
}
function compileKeyword(keyword, argument, schema) {
  const rule = (holds) => {
    const text = JSON.stringify({ [keyword]: argument });
    return (value, path) => (holds(value) ? undefined : `${path} does not fit ${text}`);
  };
  const bound = (type, measure) =>
    typeof argument === "number" &&
    rule(
      (value) =>
        typeOf(value) !== type || (keyword.startsWith("min") ? measure(value) >= argument : measure(value) <= argument),
    );
  const members = (type, checkOf) => (value, path) =>
    typeOf(value) === type
      ? firstProblem(Object.entries(value), ([name, member]) => checkOf(name)?.(member, `${path}/${name}`))
      : undefined;
  switch (keyword) {
    case "$schema":
    case "title":
    case "description":
      return () => undefined;
    case "type": {
      const types = isList(argument) ? argument : [argument];
      return (
        types.every((type) => TYPES.includes(type)) &&
        rule((value) => types.includes(typeOf(value)) || (Number.isInteger(value) && types.includes("integer")))
      );
    }
    case "const":
      return rule((value) => isEqual(value, argument));
    case "enum":
      return isList(argument) && rule((value) => argument.some((choice) => isEqual(value, choice)));
    case "anyOf": {
      const choices = isList(argument) && argument.map(compile);
      return choices && rule((value) => choices.some((check) => check(value, "") === undefined));
    }
    case "required":
      return (
        isList(argument) &&
        rule(
          (value) =>
            !isObject(value) || argument.every((name) => typeof name === "string" && Object.hasOwn(value, name)),
        )
      );
    case "properties": {
      const checks =
        isObject(argument) && new Map(Object.entries(argument).map(([name, member]) => [name, compile(member)]));
      return checks && members("object", (name) => checks.get(name));
    }
    case "additionalProperties": {
      const check = compile(argument);
      return members("object", (name) => (Object.hasOwn(Object(schema["properties"]), name) ? undefined : check));
    }
    case "items": {
      const check = compile(argument);
      return members("array", () => check);
    }
    case "minimum":
    case "maximum":
      return bound("number", Number);
    case "minLength":
    case "maxLength":
      return bound("string", (text) => [...text].length);
    case "minItems":
    case "maxItems":
      return bound("array", (items) => items.length);
    default:
      return false;
  }
}
function firstProblem(items, check) {
  return items.reduce((problem, item) => problem ?? check(item), undefined);
}
/** Whether two JSON values are equal, whatever the order of their keys. */
export function isEqual(one, other) {
  if (typeof one !== "object" || one === null || typeOf(one) !== typeOf(other)) return one === other;
  const theirs = new Map(Object.entries(other));
  return (
    Object.keys(one).length === theirs.size &&
    Object.entries(one).every(([name, member]) => isEqual(member, theirs.get(name)))
  );
}
