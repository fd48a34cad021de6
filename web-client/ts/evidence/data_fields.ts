/** Splits a post's data parts into the fields of the tables that a report shows for them. Does no I/O. */

/** The deepest nesting that fits across a page. */
const DEPTH_MAX = 6;
/** The number of fields in all the tables of one post. Thousands of rows take seconds to lay out. */
const FIELDS_MAX = 500;

/** A string, a bracket or another literal. Commas and colons are skipped, because the brackets imply them. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|[^"[\]{},:]+/g;

/** Matches a string that is empty, has spaces at an end, or could be mistaken for another value without quotes. */
const AMBIGUOUS = /^$|^[\s“]|\s$|^(?:true|false|null|\(empty.*|-?\d+(?:\.\d+)?(?:e[+-]\d+)?)$/;

/** Matches the invisible characters that displayed text can still contain, such as a harmless direction mark. */
const UNMARKED_INVISIBLE = /\p{Default_Ignorable_Code_Point}/gu;

/** The text of a single value, or the fields of an object or a list. */
export type DataValue = string | readonly DataField[];

/** An object's key or a list item's number, starting at 1, with its value. */
export type DataField = readonly [name: string, value: DataValue];

function literalText(token: string): string {
  if (!token.startsWith('"')) return token;
  const text = JSON.parse(token) as string;
  return AMBIGUOUS.test(text.replace(UNMARKED_INVISIBLE, "")) ? `“${text}”` : text;
}

/** Reads the data parts of one post. They share one limit, because a post can have hundreds of parts. */
export class DataFieldReader {
  #fieldsLeft = FIELDS_MAX;

  /**
   * Reads the JSON of a displayed data part, in which hidden characters are already marked. Returns `undefined` if it
   * exceeds a limit, or has no fields: without a table around it, a value would pass for the post's text.
   *
   * `JSON.parse` would drop a field if two keys were the same once marked, so this reads the tokens itself.
   */
  read(json: string): readonly DataField[] | undefined {
    const tokens = json.match(TOKEN) ?? [];
    let position = 0;
    let fieldsLeft = this.#fieldsLeft;
    const next = (): string => tokens[position++] ?? "";

    function readValue(depth: number): DataValue | undefined {
      const token = next();
      const isList = token === "[";
      if (!isList && token !== "{") return literalText(token);
      const fields: DataField[] = [];
      while (tokens[position] !== (isList ? "]" : "}")) {
        if (depth === DEPTH_MAX || fieldsLeft === 0) return undefined;
        fieldsLeft -= 1;
        const name = isList ? String(fields.length + 1) : literalText(next());
        const value = readValue(depth + 1);
        if (value === undefined) return undefined;
        fields.push([name, value]);
      }
      next();
      if (fields.length > 0) return fields;
      return isList ? "(empty list)" : "(empty)";
    }

    const fields = readValue(0);
    if (typeof fields !== "object") return undefined;
    this.#fieldsLeft = fieldsLeft;
    return fields;
  }
}
