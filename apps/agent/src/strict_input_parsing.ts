/**
 * Strict readers for any input that may end up in a signed post: arguments, standard input, MCP calls, and the output
 * of programs and webhooks.
 *
 * The standard decoders silently repair their input: they replace invalid bytes, round numbers, and keep the last of
 * two duplicate keys. These readers reject such input instead. A test checks that no other file in this package decodes
 * text or parses JSON.
 */
import { Buffer } from "node:buffer";
import type { Readable } from "node:stream";
import { finished } from "node:stream/promises";
import type { JsonValue } from "@conclave/client";
import { type JsonDifference, jsonDifferences } from "@conclave/client/app";
import { decodeText } from "@conclave/client/verify";
import { AgentError } from "./errors.js";

/** The maximum size of an input. It exceeds what a post can hold, even when written as indented JSON. */
const INPUT_BYTES_MAX = 131_072;

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** The raw bytes of a stream. Oversized input is discarded to bound memory use. */
export class RawInput {
  /** The bytes read, or `undefined` if the input exceeded `INPUT_BYTES_MAX`. */
  readonly #bytes: Uint8Array | undefined;
  /** The encoding that the input's protocol declares, if any. */
  readonly #charset: string | undefined;

  constructor(bytes: Uint8Array | undefined, charset?: string) {
    this.#bytes = bytes;
    this.#charset = charset;
  }

  /** Reads a stream to its end, or closes it as soon as it exceeds the maximum size. */
  static async read(chunks: Chunks, charset?: string): Promise<RawInput> {
    const kept: Uint8Array[] = [];
    let length = 0;
    for await (const chunk of chunks) {
      length += chunk.length;
      if (length > INPUT_BYTES_MAX) return new RawInput(undefined);
      kept.push(chunk);
    }
    return new RawInput(Buffer.concat(kept), charset);
  }

  /** Like `read`, but discards the excess instead of closing the stream, which would make the writing program fail. */
  static async drain(stream: Readable): Promise<RawInput> {
    const input = await RawInput.read(stream.iterator({ destroyOnReturn: false }));
    await finished(stream.resume());
    return input;
  }

  /**
   * Decodes the bytes as text, without their byte order mark.
   *
   * @throws {@link AgentError} `content-invalid` if the input is too long or cannot be decoded. The message starts with
   *   `what`.
   */
  text(what: string): string {
    if (this.#bytes === undefined)
      throw invalidInputError(
        `${what} is larger than ${INPUT_BYTES_MAX / 1024} KiB, which exceeds the maximum size of a post; send it as a file`,
      );
    const text = this.#charset === undefined ? decodeText(this.#bytes) : decodeDeclared(this.#bytes, this.#charset);
    if (text === undefined) throw invalidInputError(`${what} is not valid ${this.#charset ?? "UTF-8"} text`);
    return text;
  }
}

function decodeDeclared(bytes: Uint8Array, charset: string): string | undefined {
  try {
    return new TextDecoder(charset, { fatal: true }).decode(bytes);
  } catch {
    // Expected: the bytes are invalid in this charset, or the charset is unknown.
    return undefined;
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
