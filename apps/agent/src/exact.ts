/**
 * Reads what may end in a signed post: arguments, standard input, MCP calls, and the output of programs and webhooks.
 *
 * The usual readers repair their input silently. They replace invalid bytes, round numbers, and keep the last of two equal keys.
 * These refuse instead. No other file of the agent decodes text or parses JSON; a test checks that.
 */
import { Buffer } from "node:buffer";
import type { JsonValue } from "@conclave/client";
import { type JsonDifference, jsonDifferences } from "@conclave/client/app";
import { AgentError } from "./errors.js";

/** More than a post can hold, also as indented JSON. */
const INPUT_BYTES_MAX = 131_072;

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
      // Expected: the bytes do not fit the charset, or the charset is unknown.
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
export function parseJson(text: string): { value: JsonValue; differences: Iterable<JsonDifference> } | undefined {
  try {
    return { value: JSON.parse(text) as JsonValue, differences: jsonDifferences(text) };
  } catch {
    // Expected: a SyntaxError.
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
export function describeDifference(what: string, { path, problem }: JsonDifference): string {
  return `${what}${path.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`)).join("")} ${problem}`;
}

const inexact = (message: string): AgentError => new AgentError("content-invalid", message);
