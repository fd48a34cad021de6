/**
 * Reads what may end in a signed post: arguments, standard input, MCP calls, and the output of programs and webhooks.
 *
 * The usual readers repair their input silently. They replace invalid bytes, round numbers, and keep the last of two equal keys.
 * These refuse instead. No other file of the agent decodes text or parses JSON; a test checks that.
 */
import { Buffer } from "node:buffer";
import type { JsonValue } from "@conclave/client";
import { AgentError } from "./errors.js";

/** More than a post can hold, also as indented JSON. */
const INPUT_BYTES_MAX = 131_072;

/** A string, a number, or a character of the structure. It is only used on valid JSON. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*|[{}[\],]/g;

/** The keys and indexes that lead to a value. */
export type Path = readonly (string | number)[];

/** A place where the parsed value differs from the JSON text. */
export interface Difference {
  readonly path: Path;
  readonly problem: string;
}

/** Bytes that were read to their end, with bounded memory. */
export class Input {
  /** Absent if there were too many. */
  readonly #bytes: Uint8Array | undefined;
  readonly #charset: string;

  constructor(bytes: Uint8Array | undefined, charset = "UTF-8") {
    this.#bytes = bytes;
    this.#charset = charset;
  }

  static async read(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>, charset?: string): Promise<Input> {
    const kept: Uint8Array[] = [];
    let length = 0;
    for await (const chunk of chunks) {
      length += chunk.length;
      if (length <= INPUT_BYTES_MAX) kept.push(chunk);
    }
    return new Input(length <= INPUT_BYTES_MAX ? Buffer.concat(kept) : undefined, charset);
  }

  /** @throws {@link AgentError} `content-invalid`. Its message begins with `what`. */
  text(what: string): string {
    if (this.#bytes === undefined) throw inexact(`${what} is longer than a post can be`);
    try {
      return new TextDecoder(this.#charset, { fatal: true, ignoreBOM: true }).decode(this.#bytes);
    } catch {
      throw inexact(`${what} is not valid ${this.#charset}`);
    }
  }
}

/** Node has already decoded the command line. Only the replacement character shows that it met an invalid byte. */
export function checkArguments(words: readonly string[]): void {
  if (words.some((word) => word.includes("\ufffd")))
    throw inexact("an argument is not valid UTF-8, or contains U+FFFD; to send that character, use standard input");
}

/** @throws {@link AgentError} `usage` if the text is not JSON, and `content-invalid` if its value would change. */
export function exactJson(what: string, text: string): JsonValue {
  const parsed = parseJson(text);
  if (parsed === undefined) throw new AgentError("usage", `${what} is not JSON; a text needs double quotes`);
  for (const difference of parsed.differences) throw inexact(describeDifference(what, difference));
  return parsed.value;
}

/** Parses JSON of which only a part may be signed. Returns `undefined` if the text is not JSON. */
export function parseJson(text: string): { value: JsonValue; differences: Iterable<Difference> } | undefined {
  try {
    return { value: JSON.parse(text) as JsonValue, differences: findDifferences(text) };
  } catch {
    return undefined;
  }
}

/**
 * Whether a value is a string that was probably meant as the JSON in it, such as `"{\"order\":17}"` or `"true"`. That includes
 * a damaged object or list. A number does not count, because long ids and amounts must be strings.
 */
export function isJsonInString(value: unknown): boolean {
  if (typeof value !== "string") return false;
  const parsed = parseJson(value);
  return parsed === undefined ? /^\s*[[{][\s[{]*["']/.test(value) : typeof parsed.value !== "number";
}

/** For example: `--data.items[0] occurs twice`. */
export function describeDifference(what: string, { path, problem }: Difference): string {
  return `${what}${path.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`)).join("")} ${problem}`;
}

function* findDifferences(json: string): Iterable<Difference> {
  /** The open containers. An array has an index as its `step`, and an object has `keys`. */
  const open: { step: string | number; keys?: Set<string> }[] = [];
  const here = (problem: string): Difference => ({ path: open.map(({ step }) => step), problem });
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

const inexact = (message: string): AgentError => new AgentError("content-invalid", message);
