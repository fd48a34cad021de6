/** Splits a post's data part into the fields of the table that a report shows for it. Does no I/O. */

/** The limits of a table. Deeper nesting would not fit across a page, and more fields could freeze it. */
const DEPTH_MAX = 6;
const FIELDS_MAX = 500;

/** A string, a bracket or another literal. Commas and colons are skipped, because the brackets imply them. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|[^"[\]{},:]+/g;

/** Matches a string that is empty, has spaces at an end, or could be mistaken for another value without quotes. */
const AMBIGUOUS = /^$|^[\s“]|\s$|^(?:true|false|null|\(empty.*|-?\d+(?:\.\d+)?(?:e[+-]\d+)?)$/;

/** The text of a single value, or the fields of an object or a list. */
export type DataValue = string | readonly DataField[];

/** An object's key or a list item's number, starting at 1, with its value. */
export type DataField = readonly [name: string, value: DataValue];

function literalText(token: string): string {
  if (!token.startsWith('"')) return token;
  const text = JSON.parse(token) as string;
  return AMBIGUOUS.test(text) ? `“${text}”` : text;
}

/**
 * Reads the JSON of a displayed data part, in which hidden characters are already marked. Returns `undefined` if it
 * exceeds the limits of a table.
 *
 * `JSON.parse` would drop a field if two keys were the same once marked, so this reads the tokens itself.
 */
export function readDataFields(json: string): DataValue | undefined {
  const tokens = json.match(TOKEN) ?? [];
  let position = 0;
  let fieldCount = 0;
  const next = (): string => tokens[position++] ?? "";

  function readValue(depth: number): DataValue | undefined {
    const token = next();
    const isList = token === "[";
    if (!isList && token !== "{") return literalText(token);
    const fields: DataField[] = [];
    while (tokens[position] !== (isList ? "]" : "}")) {
      fieldCount += 1;
      if (depth === DEPTH_MAX || fieldCount > FIELDS_MAX) return undefined;
      const name = isList ? String(fields.length + 1) : literalText(next());
      const value = readValue(depth + 1);
      if (value === undefined) return undefined;
      fields.push([name, value]);
    }
    next();
    if (fields.length > 0) return fields;
    return isList ? "(empty list)" : "(empty)";
  }
  return readValue(0);
}
