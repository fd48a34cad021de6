/**
 * The agent that asks for an approval limits what the approver may change, and each side must enforce the same limits. This file checks an
 * approver's edits against a subset of JSON Schema. The approver gets the schema from another agent, so the subset has no `pattern` and no
 * `$ref`: with those, a short schema can take any amount of time.
 */
import type { EditSchema, JsonValue } from "@conclave/client";
import { isEqual, isObject } from "@conclave/client/extension";

/** Returns what is wrong with the value at a path, or `undefined` if it fits. */
type Check = (value: JsonValue, path: string) => string | undefined;

const TYPES: readonly unknown[] = ["null", "boolean", "number", "integer", "string", "array", "object"];

const typeOf = (value: unknown): string => (value === null ? "null" : Array.isArray(value) ? "array" : typeof value);
const isList = (value: unknown): value is readonly JsonValue[] => Array.isArray(value);

/** @throws `TypeError` that names the first keyword which is malformed or not supported. */
export function compile(schema: unknown): Check {
  if (typeof schema === "boolean") return (_, path) => (schema ? undefined : `${path} is not allowed`);
  if (!isObject(schema)) throw new TypeError("a schema is an object");
  const checks = Object.entries(schema).map(([keyword, argument]) => {
    const check = compileKeyword(keyword, argument, schema);
    if (check === false) throw new TypeError(`the schema's keyword "${keyword}" is malformed or not supported`);
    return check;
  });
  return (value, path) => firstProblem(checks, (check) => check(value, path));
}

function compileKeyword(keyword: string, argument: JsonValue, schema: EditSchema): Check | false {
  const rule = (holds: (value: JsonValue) => boolean): Check => {
    const text = JSON.stringify({ [keyword]: argument });
    return (value, path) => (holds(value) ? undefined : `${path} does not fit ${text}`);
  };
  const bound = <T>(type: string, measure: (value: T) => number): Check | false =>
    typeof argument === "number" &&
    rule(
      (value) =>
        typeOf(value) !== type ||
        (keyword.startsWith("min") ? measure(value as T) >= argument : measure(value as T) <= argument),
    );
  const members =
    (type: string, checkOf: (name: string) => Check | undefined): Check =>
    (value, path) =>
      typeOf(value) === type
        ? firstProblem(Object.entries(value as object), ([name, member]) => checkOf(name)?.(member, `${path}/${name}`))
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
      return members("object", (name) =>
        Object.hasOwn(Object(schema["properties"]) as object, name) ? undefined : check,
      );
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
      return bound("string", (text: string) => [...text].length);
    case "minItems":
    case "maxItems":
      return bound("array", (items: unknown[]) => items.length);
    default:
      return false;
  }
}

function firstProblem<T>(items: readonly T[], check: (item: T) => string | undefined): string | undefined {
  return items.reduce<string | undefined>((problem, item) => problem ?? check(item), undefined);
}
