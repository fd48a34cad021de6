/**
 * Checks each tool call while it is still text. The MCP library parses it with the usual readers, which repair their input.
 * A call that they would change gets a note in its `_meta`, and the tool then fails with that note.
 */
import { Buffer, isUtf8 } from "node:buffer";
import { Transform, type TransformCallback } from "node:stream";
import { AgentError } from "../errors.js";
import { describeDifference, Input, parseJson } from "../exact.js";

const NOTE = "conclave/inexact";

/** The library's own limit for a message. */
const LINE_BYTES_MAX = 10 << 20;

const LINE_FEED = 0x0a;

/** Passes lines of JSON-RPC on. Fails at a line that is too long. */
export class ExactCalls extends Transform {
  #pieces: Buffer[] = [];
  #length = 0;

  override _transform(chunk: Buffer, _: unknown, done: TransformCallback): void {
    let rest = chunk;
    for (let end = rest.indexOf(LINE_FEED) + 1; end > 0; end = rest.indexOf(LINE_FEED) + 1) {
      this.push(noted(Buffer.concat([...this.#pieces.splice(0), rest.subarray(0, end)])));
      [this.#length, rest] = [0, rest.subarray(end)];
    }
    this.#pieces.push(rest);
    this.#length += rest.length;
    done(this.#length > LINE_BYTES_MAX ? new RangeError("a message of the host is too long") : null);
  }
}

/** @throws {@link AgentError} `content-invalid` if a call's `_meta` has the note. */
export function requireExact(meta: Readonly<Record<string, unknown>> | undefined): void {
  const note = meta?.[NOTE];
  if (typeof note === "string") throw new AgentError("content-invalid", `${note}. Nothing was sent`);
}

function noted(line: Buffer): Buffer | string {
  const isText = isUtf8(line);
  // Every byte is a character of Latin-1, so the call's id can still be read.
  const parsed = parseJson(new Input(line, isText ? "UTF-8" : "latin1").text("a message"));
  const message = Object(parsed?.value) as { method?: unknown; params?: { _meta?: object } };
  if (parsed === undefined || message.method !== "tools/call") return line;
  const withNote = (note: string): string =>
    `${JSON.stringify({ ...message, params: { ...message.params, _meta: { ...message.params?._meta, [NOTE]: note } } })}\n`;
  if (!isText) return withNote("the call is not valid UTF-8");
  for (const { path, problem } of parsed.differences) {
    if (path[0] === "params" && path[1] === "arguments")
      return withNote(describeDifference("arguments", { path: path.slice(2), problem }));
  }
  return line;
}
