/**
 * Validates each tool call as raw text, before the MCP library parses it with the standard decoders, which silently
 * repair their input. If parsing would alter a call, a note is added to its `_meta`, and the tool then fails with that
 * note as its error message.
 */
import { Buffer, isUtf8 } from "node:buffer";
import { Transform, type TransformCallback } from "node:stream";
import { AgentError } from "../errors.js";
import { describeDifference, RawInput, parseJson } from "../strict_input_parsing.js";

const LOSSY_FLAG_KEY = "conclave/inexact";

/** The maximum size of a JSON-RPC line, which matches the MCP library's own message limit. */
const LINE_BYTES_MAX = 10 << 20;

const LINE_FEED = 0x0a;

/**
 * A stream that forwards JSON-RPC lines, flagging in `_meta` any tool call that parsing would alter. It fails if a line
 * is too long.
 */
export class LossyCallDetector extends Transform {
  #pieces: Buffer[] = [];
  #length = 0;

  override _transform(chunk: Buffer, _: unknown, done: TransformCallback): void {
    let rest = chunk;
    for (let end = rest.indexOf(LINE_FEED) + 1; end > 0; end = rest.indexOf(LINE_FEED) + 1) {
      this.push(flagIfLossy(Buffer.concat([...this.#pieces.splice(0), rest.subarray(0, end)])));
      [this.#length, rest] = [0, rest.subarray(end)];
    }
    this.#pieces.push(rest);
    this.#length += rest.length;
    done(this.#length > LINE_BYTES_MAX ? new RangeError("a message from the MCP host is too long") : null);
  }
}

/**
 * Rejects a tool call that `LossyCallDetector` has flagged because parsing would alter it.
 *
 * @throws {@link AgentError} `content-invalid` if the call's `_meta` contains the flag.
 */
export function requireLosslessCall(meta: Readonly<Record<string, unknown>> | undefined): void {
  const note = meta?.[LOSSY_FLAG_KEY];
  if (typeof note === "string") throw new AgentError("content-invalid", `${note}. Nothing was sent`);
}

function flagIfLossy(line: Buffer): Buffer | string {
  const isText = isUtf8(line);
  // Fall back to Latin-1, in which every byte is valid, so that the call's id can still be read.
  const parsed = parseJson(new RawInput(line, isText ? "UTF-8" : "latin1").text("a message"));
  const message = Object(parsed?.value) as { method?: unknown; params?: { _meta?: object } };
  if (parsed === undefined || message.method !== "tools/call") return line;
  const withNote = (note: string): string =>
    `${JSON.stringify({ ...message, params: { ...message.params, _meta: { ...message.params?._meta, [LOSSY_FLAG_KEY]: note } } })}\n`;
  if (!isText) return withNote("the call is not valid UTF-8");
  for (const { path, problem } of parsed.differences) {
    if (path[0] === "params" && path[1] === "arguments")
      return withNote(describeDifference("arguments", { path: path.slice(2), problem }));
  }
  return line;
}
