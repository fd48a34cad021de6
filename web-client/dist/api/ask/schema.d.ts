/**
 * Checks answers against a subset of JSON Schema. The answering agent gets the schema from another agent, so the subset has no
 * `pattern` and no `$ref`: with those, a short schema can take any amount of time.
 */
import type { JsonValue } from "../../types.js";
/**
 * A JSON Schema with only these keywords: `type`, `enum`, `const`, `anyOf`, `properties`, `required`, `additionalProperties`,
 * `items`, `minItems`, `maxItems`, `minLength`, `maxLength`, `minimum`, `maximum`, `title`, `description` and `$schema`.
 */
export type AnswerSchema = {
  readonly [keyword: string]: JsonValue;
};
/** Returns what is wrong with the value at a path, or `undefined` if it fits. */
export type Check = (value: JsonValue, path: string) => string | undefined;
export declare const isObject: (value: unknown) => value is AnswerSchema;
/** @throws `TypeError` that names the first keyword which is malformed or not supported. */
export declare function compile(schema: unknown): Check;
/** Whether two JSON values are equal, whatever the order of their keys. */
export declare function isEqual(one: unknown, other: unknown): boolean;
