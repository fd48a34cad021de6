/**
 * A form control can alter the text that it is given, and the person would then sign a change that she never made. So a value enters this
 * draft of her edit only when she types or chooses it. Immutable, and does no I/O.
 */
import type { EditSchema, JsonValue } from "@conclave/client";
import { type Disguise, jsonDifferences } from "@conclave/client/app";
import { isJson, isObject, STATEMENT_DEPTH_MAX } from "@conclave/client/extension";
import type { Edit } from "@conclave/client/verify";
import { changesIn } from "../../deciding/rules/marked.js";
import { editMismatch } from "../../statements/rules/outcome.js";
import { addedDisguise } from "../../statements/rules/warnings.js";

/** "1.200" is 1200 to a German and 1.2 to an American. A browser's language does not tell which of them is typing. */
const AMBIGUOUS_NUMBER = /^-?[1-9]\d{0,2}\.\d{3}$/;

/** Arabic, Persian and full-width digits. The last four bits of each are its value. */
const OTHER_DIGITS = /[\u0660-\u0669\u06f0-\u06f9\uff10-\uff19]/g;

/** How a person enters a value. The text of a `choice` is JSON too. */
export type Control =
  { readonly kind: "text" | "number" | "json" } | { readonly kind: "choice"; readonly choices: readonly JsonValue[] };

/** A field whose control is open, and the `text` in that control. Each invalid state is a key of `CardWords`, which explains it. */
export type DraftField = { readonly text: string } & (
  | { readonly state: "unchanged" | "unreadable" | "ambiguous" | "notAllowed" | "misleading" }
  | { readonly state: "changed"; readonly value: JsonValue }
);

interface Request {
  readonly input: JsonValue;
  readonly editable: { readonly [key: string]: EditSchema };
  /** The kinds of misleading text, such as hidden characters, that the request has. An edit may add no other kind. */
  readonly disguises: readonly Disguise[];
}

export class EditDraft {
  readonly #request: Request;
  readonly #fields: ReadonlyMap<string, DraftField>;

  /** `request` has the values as they were signed. Every `key` below is one of its `editable`. */
  constructor(request: Request, fields: ReadonlyMap<string, DraftField> = new Map()) {
    this.#request = request;
    this.#fields = fields;
  }

  /** The new values, to show and to sign. */
  get edit(): Edit {
    return Object.fromEntries(
      [...this.#fields].flatMap(([key, field]) => (field.state === "changed" ? [[key, field.value]] : [])),
    );
  }

  /** `false` while a control has a text that cannot be signed. An approval would then sign the old value, against her will. */
  get isValid(): boolean {
    return [...this.#fields.values()].every(({ state }) => state === "changed" || state === "unchanged");
  }

  field(key: string): DraftField | undefined {
    return this.#fields.get(key);
  }

  control(key: string): Control {
    const value = this.#signed(key);
    const schema = this.#request.editable[key] ?? {};
    if (Array.isArray(schema["enum"])) return { kind: "choice", choices: schema["enum"] };
    // An optional argument that is `null` has its type only in the schema.
    const schemas = [schema, schema["anyOf"]].flat().filter(isObject);
    const types = value === null ? schemas.flatMap(({ type }) => type) : [typeof value];
    if (types.includes("string")) return { kind: "text" };
    if (types.includes("boolean")) return { kind: "choice", choices: [true, false] };
    return { kind: types.includes("number") || types.includes("integer") ? "number" : "json" };
  }

  /** Opens a field's control, with the signed value in it. */
  open(key: string): EditDraft {
    const value = this.#signed(key);
    const { kind } = this.control(key);
    const text =
      kind === "text" ? ((value as string | null) ?? "") : JSON.stringify(value, null, kind === "json" ? 2 : 0);
    return this.#with(key, { state: "unchanged", text });
  }

  /** The person has changed the control's text. */
  enter(key: string, text: string): EditDraft {
    const { kind } = this.control(key);
    const json = kind === "number" ? numberAsJson(text) : text;
    if (kind === "number" && AMBIGUOUS_NUMBER.test(json)) return this.#with(key, { state: "ambiguous", text });
    const value = kind === "text" ? text : parseExactly(json);
    if (value === undefined || !isJson(value, STATEMENT_DEPTH_MAX))
      return this.#with(key, { state: "unreadable", text });
    const edit = changesIn({ [key]: value }, this.#request.input);
    if (edit === null) return this.#with(key, { state: "unchanged", text });
    if (editMismatch(this.#request, edit) !== undefined) return this.#with(key, { state: "notAllowed", text });
    if (addedDisguise(edit, this.#request.disguises)) return this.#with(key, { state: "misleading", text });
    return this.#with(key, { state: "changed", text, value });
  }

  /** Closes a field's control, and forgets its change. */
  undo(key: string): EditDraft {
    return new EditDraft(this.#request, new Map([...this.#fields].filter(([other]) => other !== key)));
  }

  #signed(key: string): JsonValue | undefined {
    return (this.#request.input as Edit)[key];
  }

  #with(key: string, field: DraftField): EditDraft {
    return new EditDraft(this.#request, new Map(this.#fields).set(key, field));
  }
}

/** Rewrites the digits and the decimal separator of other keyboards: "12,50" becomes "12.50". */
function numberAsJson(text: string): string {
  return text
    .trim()
    .replace(OTHER_DIGITS, (digit) => String(digit.charCodeAt(0) % 16))
    .replace(/[,\u066b]/, ".");
}

/** `undefined` if the text is not JSON, or if parsing would change it, as by rounding a number. */
function parseExactly(text: string): JsonValue | undefined {
  try {
    const value = JSON.parse(text) as JsonValue;
    return [...jsonDifferences(text)].length === 0 ? value : undefined;
  } catch {
    // Expected: a `SyntaxError`, while the person types.
    return undefined;
  }
}
