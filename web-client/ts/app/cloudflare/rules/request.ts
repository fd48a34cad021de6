/**
 * Anybody can send anything to a route in the app's Worker. These functions parse the parts that all routes for programs share: the
 * query, the headers of a body, and its JSON. They repair nothing, and their errors name the mistake for the caller.
 */
import { jsonDifferences } from "../../../rules/content/exact_json.js";
import { isObject } from "../../../rules/content/json.js";
import { ConclaveError, invalidOptions } from "../../../rules/errors.js";
import { readBody } from "../../../rules/util/read_body.js";

/** The limit of a JSON body, unless its route sets another. It leaves room for indentation. */
export const JSON_BYTES_MAX = 131_072;

/** What the headers say of a body that has not been read. */
export interface BodyLabel {
  readonly format: "json" | "form";
  /** The whole header, with a form's boundary. */
  readonly contentType: string;
  /** The declared length, or else the format's limit. */
  readonly bytesMax: number;
}

/** The error for a body, or a part of one, that is over its limit. */
export const tooLarge = (what: string, bytesMax: number) =>
  new ConclaveError("too-large", `${what} has more than ${bytesMax} bytes`);

/** The error for a method that a path does not take. It is sent with the status 405. */
export const wrongMethod = (method: string, { pathname }: URL) =>
  new ConclaveError("unimplemented", `${pathname} does not take ${method}`);

/** Returns the query. @throws `invalid-options` for a parameter that is not in `names`, or occurs twice. */
export function parametersOf<Name extends string>(
  { searchParams }: URL,
  ...names: Name[]
): Partial<Record<Name, string>> {
  const found: Partial<Record<Name, string>> = {};
  for (const [given, value] of searchParams) {
    const name = names.find((one) => one === given);
    if (name === undefined) throw invalidOptions(`this call has no parameter \`${given}\``);
    if (name in found) throw invalidOptions(`the parameter \`${name}\` occurs twice`);
    found[name] = value;
  }
  return found;
}

/** Parses a parameter, if it is given. @throws `invalid-options` */
export function wholeNumber(name: string, text: string | undefined, least: number, most: number): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
  throw invalidOptions(`\`${name}\` is a whole number from ${least} to ${most}`);
}

/** A form is accepted only with a `formBytesMax`. @throws `invalid-options` or `too-large`. */
export function bodyLabelOf(headers: Headers, { jsonBytesMax = JSON_BYTES_MAX, formBytesMax = 0 } = {}): BodyLabel {
  const mayBeForm = formBytesMax > 0;
  const contentType = headers.get("content-type") ?? "";
  const isForm = mayBeForm && /^multipart\/form-data\s*;/i.test(contentType);
  if (!isForm && !/^application\/json\s*(;\s*charset="?utf-8"?)?$/i.test(contentType))
    throw invalidOptions(
      `send \`Content-Type: application/json\`${mayBeForm ? ", or `multipart/form-data` with files" : ""}`,
    );
  const limit = isForm ? formBytesMax : jsonBytesMax;
  const declared = wholeNumber("Content-Length", headers.get("content-length") ?? undefined, 0, Infinity) ?? limit;
  if (declared > limit) throw tooLarge("the body", limit);
  return { format: isForm ? "form" : "json", contentType, bytesMax: declared };
}

/** Reads a body. @throws `too-large` as soon as it is longer than its label allows. */
export async function bodyOf(body: ReadableStream<Uint8Array> | null, { bytesMax }: BodyLabel): Promise<Blob> {
  const bytes = await readBody(body, bytesMax);
  if (bytes === undefined) throw tooLarge("the body", bytesMax);
  return bytes;
}

/** Parses a body. @throws `invalid-options` */
export function jsonOf(bytes: Uint8Array): { text: string; value: unknown } {
  try {
    const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
    return { text, value: JSON.parse(text) };
  } catch {
    // Expected: the TypeError of the decoder, or a SyntaxError that would quote the body.
    throw invalidOptions("the body is not JSON in UTF-8");
  }
}

/**
 * Parses a JSON object whose fields are among `names`. Leaves out those that are `null`, because many languages write an absent field so.
 *
 * @throws `invalid-options`, or `content-invalid` if parsing would change a value.
 */
export function fieldsOf(bytes: Uint8Array, names: readonly string[]): Record<string, unknown> {
  const { text, value } = jsonOf(bytes);
  if (!isObject(value)) throw invalidOptions("the body is not a JSON object");
  for (const { path, problem } of jsonDifferences(text))
    throw new ConclaveError("content-invalid", `\`${path.join(".")}\` ${problem}`);
  const unknown = Object.keys(value).find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw invalidOptions(`there is no field \`${unknown}\`; the fields are: ${names.join(", ")}`);
  return Object.fromEntries(Object.entries(value).filter(([, field]) => field !== null));
}
