/**
 * Compares JSON text with the value that it parses to. `JSON.parse` rounds long numbers and drops duplicate keys, and
 * nobody should sign a value that differs from what its author wrote.
 */

/** Matches a JSON string, number, bracket, brace or comma. Assumes that the input is valid JSON. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*|[{}[\],]/g;

/**
 * A place where the parsed value differs from the JSON text.
 *
 * Exported for Conclave's own tools. It may change or be removed in any release.
 *
 * @beta
 */
export interface JsonDifference {
  /** The keys and array indices that lead to the value. */
  readonly path: readonly (string | number)[];
  /** A description of the difference, such as `occurs twice`. */
  readonly problem: string;
}

/**
 * Yields each place where parsing `json` would silently lose information: a duplicate key, a `__proto__` key, or a
 * number that `JSON.parse` rounds. Reject such text before you sign its value. `json` must be valid JSON.
 *
 * Exported for Conclave's own tools. It may change or be removed in any release.
 *
 * @beta
 */
export function* jsonDifferences(json: string): Iterable<JsonDifference> {
  /**
   * The stack of open containers. `step` is the current array index or object key, and `keys` holds the keys seen so
   * far in an object.
   */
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
      if (canonicalDecimal(written) !== canonicalDecimal(token))
        yield here(`would become ${written}: send this number as a string`);
    } else if (container?.keys !== undefined && (previous === "{" || previous === ",")) {
      const key = (container.step = JSON.parse(token) as string);
      if (container.keys.has(key)) yield here("occurs twice");
      // Code that copies an object, such as the MCP library, drops this key.
      if (key === "__proto__") yield here("is not allowed as a key");
      container.keys.add(key);
    }
    previous = token;
  }
}

/**
 * Returns a canonical form of a number's magnitude, so that different spellings compare equal. `1.50` and `15e-1` both
 * become `15e1`, meaning 0.15 × 10.
 */
function canonicalDecimal(number: string): string {
  const [, whole = "", fraction = "", exponent = "0"] = /^-?(\d+)\.?(\d*)(?:e(.+))?$/i.exec(number) ?? [];
  if (whole === "") return number;
  const digits = whole + fraction;
  const first = digits.search(/[1-9]/);
  if (first < 0) return "0";
  return `${digits.slice(first, digits.search(/[1-9]0*$/) + 1)}e${whole.length - first + Number(exponent)}`;
}
