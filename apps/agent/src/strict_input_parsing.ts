/**
 * Strict readers for any input that may end up in a signed post: arguments, standard input, MCP calls, and the output
 * of programs and webhooks.
 *
 * The standard decoders silently repair their input: they replace invalid bytes, round numbers, and keep the last of
 * two duplicate keys. These readers reject such input instead. A test checks that no other file in this package decodes
 * text or parses JSON.
 */
import { Buffer } from "node:buffer";
import type { JsonValue } from "@conclave/client";
import { type JsonDifference, jsonDifferences } from "@conclave/client/app";
import { AgentError } from "./errors.js";

/** The maximum size of an input. It exceeds what a post can hold, even when written as indented JSON. */
const INPUT_BYTES_MAX = 131_072;

/** The raw bytes of a stream that has been read to its end. Oversized input is discarded to bound memory use. */
export class RawInput {
  /** The bytes read, or `undefined` if the input exceeded `INPUT_BYTES_MAX`. */
  readonly #bytes: Uint8Array | undefined;
  readonly #charset: string;

  constructor(bytes: Uint8Array | undefined, charset = "UTF-8") {
    this.#bytes = bytes;
    this.#charset = charset;
  }

  static async read(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>, charset?: string): Promise<RawInput> {
    const kept: Uint8Array[] = [];
    let length = 0;
    for await (const chunk of chunks) {
      length += chunk.length;
      if (length <= INPUT_BYTES_MAX) kept.push(chunk);
    }
    return new RawInput(length <= INPUT_BYTES_MAX ? Buffer.concat(kept) : undefined, charset);
  }

  /**
   * Decodes the bytes as text, without replacing invalid sequences.
   *
   * @throws {@link AgentError} `content-invalid` if the input is too long or cannot be decoded. The message starts with
   *   `what`.
   */
  text(what: string): string {
    if (this.#bytes === undefined) throw invalidInputError(`${what} exceeds the maximum size of a post`);
    try {
      return new TextDecoder(this.#charset, { fatal: true, ignoreBOM: true }).decode(this.#bytes);
    } catch {
      // Expected: the bytes are invalid in this charset, or the charset is unknown.
      throw invalidInputError(`${what} is not valid ${this.#charset}`);
    }
  }
}

/**
 * Throws if a command-line argument contains U+FFFD. Node has already decoded the arguments, so that replacement
 * character is the only trace of invalid UTF-8.
 */
export function checkArguments(args: readonly string[]): void {
  if (args.some((word) => word.includes("\ufffd")))
    throw invalidInputError(
      "an argument is not valid UTF-8, or contains U+FFFD; to send that character, use standard input",
    );
}

/**
 * Parses JSON losslessly. `what` names the input in error messages.
 *
 * @throws {@link AgentError} `usage` if the text is not JSON, or `content-invalid` if parsing would alter its value.
 */
export function parseJsonLossless(what: string, text: string): JsonValue {
  const parsed = parseJson(text);
  if (parsed === undefined)
    throw new AgentError("usage", `${what} is not valid JSON; strings must be in double quotes`);
  for (const difference of parsed.differences) throw invalidInputError(describeDifference(what, difference));
  return parsed.value;
}

/**
 * Parses JSON and lists the places where parsing altered it, for callers that sign only part of the value. Returns
 * `undefined` if the text is not JSON.
 */
export function parseJson(text: string): { value: JsonValue; differences: Iterable<JsonDifference> } | undefined {
  try {
    return { value: JSON.parse(text) as JsonValue, differences: jsonDifferences(text) };
  } catch {
    // Expected: `JSON.parse` throws if the text is not JSON, which this function reports as `undefined`.
    return undefined;
  }
}

/**
 * Returns whether a value is a string that looks like accidentally double-encoded JSON, such as `"{\"order\":17}"` or
 * `"true"`. Malformed objects and arrays count too. Numbers do not, because long ids and amounts must be sent as
 * strings.
 */
export function isJsonInString(value: unknown): boolean {
  if (typeof value !== "string") return false;
  const parsed = parseJson(value);
  return parsed === undefined ? /^\s*[[{][\s[{]*["']/.test(value) : typeof parsed.value !== "number";
}

/** Formats a place where parsing altered JSON for an error message, such as `--data.items[0] occurs twice`. */
export function describeDifference(what: string, { path, problem }: JsonDifference): string {
  return `${what}${path.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`)).join("")} ${problem}`;
}

const invalidInputError = (message: string): AgentError => new AgentError("content-invalid", message);
