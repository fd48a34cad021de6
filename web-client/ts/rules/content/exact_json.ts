/**
 * `JSON.parse` rounds a long number and drops a repeated key, and nobody should sign a value that its author did not write. So this file
 * compares a JSON text with the value that it is parsed to.
 */

/** A string, a number, or a character of the structure. It is only used on valid JSON. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*|[{}[\],]/g;

/** A place where the parsed value differs from the JSON text. */
export interface JsonDifference {
  /** The keys and indexes that lead to the value. */
  readonly path: readonly (string | number)[];
  /** For example `occurs twice`. */
  readonly problem: string;
}

/**
 * Finds where `JSON.parse` would silently change a text: a key that occurs twice or is `__proto__`, and a number that it rounds.
 * Refuse such a text before you sign its value. `json` must be valid JSON.
 */
export function* jsonDifferences(json: string): Iterable<JsonDifference> {
  /** The open containers. An array has an index as its `step`, and an object has `keys`. */
  const open: { step: string | number; keys?: Set<string> }[] = [];
  const here = (problem: string): JsonDifference => ({ path: open.map(({ step }) => step), problem });
  let previous = "";
  for (const [token] of json.matchAll(TOKEN)) {
    const container = open.at(-1);
    if (token === "{") open.push({ step: "", keys: new Set() });
    else if (token === "[") open.push({ step: 0 });
    else if (token === "}" || token === "]") open.pop();
    else if (token === ",") {
      if (typeof container?.step === "number") container.step += 1;
    } else if (!token.startsWith('"')) {
      const written = String(Number(token));
      if (decimal(written) !== decimal(token)) yield here(`would become ${written}: send this number as a string`);
    } else if (container?.keys !== undefined && (previous === "{" || previous === ",")) {
      const key = (container.step = JSON.parse(token) as string);
      if (container.keys.has(key)) yield here("occurs twice");
      // Code that copies an object drops this key, as the MCP library does.
      if (key === "__proto__") yield here("is not allowed as a key");
      container.keys.add(key);
    }
    previous = token;
  }
}

/** One text for all spellings of a number's size: `1.50` and `15e-1` both give `15e1`, which stands for 0.15 × 10. */
function decimal(number: string): string {
  const [, whole = "", fraction = "", exponent = "0"] = /^-?(\d+)\.?(\d*)(?:e(.+))?$/i.exec(number) ?? [];
  if (whole === "") return number;
  const digits = whole + fraction;
  const first = digits.search(/[1-9]/);
  if (first < 0) return "0";
  return `${digits.slice(first, digits.search(/[1-9]0*$/) + 1)}e${whole.length - first + Number(exponent)}`;
}
