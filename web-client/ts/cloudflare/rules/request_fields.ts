/** Parses the JSON body of a call to the operator route. */
import { isObject } from "../../rules/content/json.js";
import { jsonDifferences } from "../../rules/content/json_differences.js";
import { invalidOptionsError } from "../../rules/errors.js";

/** Parses a JSON object that has no fields other than `fields`. */
export function parseFields(body: ArrayBuffer, fields: readonly string[]): Record<string, unknown> {
  const { text, value } = parseJson(body);
  if (!isObject(value)) throw invalidOptionsError("the body is not a JSON object");
  for (const { path, problem } of jsonDifferences(text)) throw invalidOptionsError(`\`${path.join(".")}\` ${problem}`);
  const unknown = Object.keys(value).find((field) => !fields.includes(field));
  if (unknown !== undefined)
    throw invalidOptionsError(`unknown field \`${unknown}\`; the fields are: ${fields.join(", ")}`);
  return value;
}

function parseJson(body: ArrayBuffer): { text: string; value: unknown } {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(body);
    return { text, value: JSON.parse(text) };
  } catch {
    // Expected: the decoder's TypeError, or a SyntaxError whose message would quote the body.
    throw invalidOptionsError("the body is not valid UTF-8 JSON");
  }
}
